// SPDX-License-Identifier: Apache-2.0
#include "tests/lib/typed_store.h"

#include "base/check.h"
#include "base/err.h"
#include "node/data/group.h"
#include "node/data/program.h"
#include "node/data/typed.h"
#include "node/resp/script/api.h"

#include <stdio.h>
#include <stdlib.h>

enum { SHARDS = 4, SEED = 7, PAGE = 5, NODE = 17 };

// ---- records ------------------------------------------------------------------------------------

static bool is_there(const struct typed_store *store, const struct typed_record *record)
{
    return !record->expires_ms || record->expires_ms > store->all.now_ms;
}

static struct typed_record *find(struct typed_store *store, const struct request *request)
{
    for (uint32_t i = 0; i < store->count; i++) {
        struct typed_record *record = &store->records[i];

        if (slice_equal(buffer_slice(&record->bucket), request->bucket) &&
            slice_equal(buffer_slice(&record->key), request->key) && is_there(store, record))
            return record;
    }
    return NULL;
}

static void drop(struct typed_store *store, uint32_t at)
{
    buffer_done(&store->records[at].bucket);
    buffer_done(&store->records[at].key);
    buffer_done(&store->records[at].value);
    store->count--;
    memmove(&store->records[at], &store->records[at + 1],
            (store->count - at) * sizeof *store->records);
}

static struct typed_record *add(struct typed_store *store, const struct request *request)
{
    struct typed_record record = {0};
    uint32_t at = 0;
    struct key key;

    check(key_make(SEED, SHARDS, request->bucket, request->key, &key) == 0);
    key_tree(&key, record.tree_key);
    buffer_add_slice(&record.bucket, request->bucket);
    buffer_add_slice(&record.key, request->key);
    while (at < store->count && memcmp(store->records[at].tree_key, record.tree_key, 16) < 0)
        at++;
    store->records = memory_grow(store->records, (store->count + 1) * sizeof *store->records);
    memmove(&store->records[at + 1], &store->records[at],
            (store->count - at) * sizeof *store->records);
    store->records[at] = record;
    store->count++;
    return &store->records[at];
}

static struct slice group_of(struct slice key, char *out_kind)
{
    struct slice group, rest;

    check(group_decode(key, &group, &rest) == 0);
    *out_kind = rest.size ? (char)rest.data[0] : 0;
    return group;
}

static bool is_neighbour(const struct typed_store *store, const struct typed_record *record,
                         const struct request *request, char *out_kind)
{
    char kind;

    return slice_equal(buffer_slice(&record->bucket), request->bucket) &&
           slice_equal(group_of(buffer_slice(&record->key), out_kind),
                       group_of(request->key, &kind)) &&
           is_there(store, record);
}

static bool is_other_kind(const struct typed_store *store, const struct request *request)
{
    char kind, is;

    group_of(request->key, &kind);
    for (uint32_t i = 0; i < store->count; i++) {
        if (is_neighbour(store, &store->records[i], request, &is) && is != kind)
            return true;
    }
    return false;
}

// ---- answers ------------------------------------------------------------------------------------

static void show(struct typed_record *record, struct version *version, struct reply *reply)
{
    *version = (struct version){.dot = {NODE, 1},
                                .stamp = record->generation,
                                .expires_ms = record->expires_ms,
                                .value = buffer_slice(&record->value)};
    reply->kv.versions = version;
    reply->kv.version_count = 1;
    reply->kv.token = slice_of(&record->generation, sizeof record->generation);
}

static uint64_t deadline(const struct typed_store *store, const struct request *request)
{
    if (request->set & PUT_SET_EXPIRES)
        return request->write.expires_ms;
    return request->write.ttl_ms ? store->all.now_ms + request->write.ttl_ms : 0;
}

static void write(struct typed_store *store, const struct request *request,
                  struct typed_record *record, struct slice value)
{
    if (!record)
        record = add(store, request);
    record->value.size = 0;
    buffer_add_slice(&record->value, value);
    record->generation = ++store->generation;
    record->expires_ms = deadline(store, request);
}

static void sum(struct typed_store *store, const struct request *request,
                struct typed_record *record, struct reply *reply)
{
    struct slice text =
        record ? slice_of(record->value.data + 1, record->value.size - 1) : slice_of("0", 1);
    struct request same = *request;
    struct buffer value = {0};
    char digits[24];

    if (!typed_integer(text, &reply->kv.number)) {
        reply->err = ERR_INVALID;
        reply->text = slice_of_text("value is not an integer or out of range");
        return;
    }
    if (record && record->expires_ms && !request->write.ttl_ms)
        same.write.ttl_ms = record->expires_ms - store->all.now_ms;
    reply->kv.number += request->write.amount;
    snprintf(digits, sizeof digits, "%lld", (long long)reply->kv.number);
    typed_write_text(slice_of_text(digits), &value);
    write(store, &same, record, buffer_slice(&value));
    buffer_done(&value);
}

// After a read, one member stands for its whole key.
static void expire(struct typed_store *store, const struct request *request,
                   struct typed_record *record)
{
    char kind, other;

    group_of(request->key, &kind);
    for (struct typed_record *at = store->records; at < store->records + store->count; at++) {
        if (at == record || (request->write.follows_read &&
                             is_neighbour(store, at, request, &other) && other == kind))
            at->expires_ms = deadline(store, request);
    }
}

static void one(struct typed_store *store, const struct request *request, struct reply *reply)
{
    struct typed_record *record = find(store, request);
    static struct version version;

    reply->kv.replaced = reply->kv.found = record != NULL;
    if (request->method != METHOD_DELETE && request->method != METHOD_EXPIRE &&
        is_other_kind(store, request))
        reply->err = ERR_KIND;
    else if (request->write.condition == CONDITION_ABSENT && record)
        reply->err = ERR_PRECONDITION;
    if (record && (request->method == METHOD_GET || reply->err == ERR_PRECONDITION))
        show(record, &version, reply);
    if (reply->err)
        return;
    if (request->method == METHOD_PUT)
        write(store, request, record, request->write.value);
    else if (request->method == METHOD_ADD)
        sum(store, request, record, reply);
    else if (request->method == METHOD_EXPIRE && record)
        expire(store, request, record);
    else if (request->method == METHOD_DELETE && record)
        drop(store, (uint32_t)(record - store->records));
}

// A page of a walk ends with its shard.
static uint32_t walked_shard(const struct request *request)
{
    uint8_t next[TREE_KEY_SIZE] = {0};

    if (request->list.after.size)
        bytes_put_u64_big(next, bytes_u64_big(request->list.after.data) +
                                    (bytes_u64_big(request->list.after.data + 8) == UINT64_MAX));
    return key_tree_shard(next, SHARDS);
}

static bool is_listed(struct typed_store *store, const struct request *request,
                      struct typed_record *record)
{
    char kind;

    if (request->list.after.size && memcmp(record->tree_key, request->list.after.data, 16) <= 0)
        return false;
    if (request->key.size)
        return is_neighbour(store, record, request, &kind);
    return key_tree_shard(record->tree_key, SHARDS) == walked_shard(request) &&
           is_there(store, record) && slice_equal(buffer_slice(&record->bucket), request->bucket);
}

static void list(struct typed_store *store, const struct request *request, struct reply *reply)
{
    static struct scan_item items[PAGE];
    static struct version versions[PAGE];
    static uint8_t end[TREE_KEY_SIZE];
    uint32_t max =
        request->list.items_max && request->list.items_max < PAGE ? request->list.items_max : PAGE;
    struct reply single = {0};

    reply->scan.items = items;
    if (max == 1 && store->deleted.size) {
        reply->more = true;
        reply->after = store->deleted;
        return;
    }
    for (uint32_t i = 0; i < store->count; i++) {
        struct typed_record *record = &store->records[i];
        uint32_t at = reply->scan.item_count;

        if (!is_listed(store, request, record))
            continue;
        reply->more = at == max;
        if (reply->more)
            return;
        show(record, &versions[at], &single);
        items[at] = (struct scan_item){buffer_slice(&record->bucket), buffer_slice(&record->key),
                                       &versions[at], 1, single.kv.token};
        reply->after = slice_of(record->tree_key, 16);
        reply->scan.item_count++;
    }
    if (request->key.size)
        return;
    key_shard_last(walked_shard(request), SHARDS, end);
    reply->more = key_shard_behind(walked_shard(request), SHARDS) != UINT32_MAX;
    reply->after = slice_of(end, sizeof end);
}

// As owners do who agree, unless the test has it otherwise.
static void count(struct typed_store *store, const struct request *request, struct reply *reply)
{
    char is, kind;
    int others = 0;

    reply->more = store->counts_on > 0;
    store->counts_on -= store->counts_on > 0;
    if (reply->more || store->disagrees)
        return;
    group_of(request->key, &kind);
    for (uint32_t i = 0; i < store->count; i++) {
        if (!is_neighbour(store, &store->records[i], request, &is))
            continue;
        reply->scan.count += is == kind;
        others += is != kind;
    }
    reply->scan.has_count = true;
    reply->err = others && !reply->scan.count ? ERR_KIND : 0;
}

static void log_in(struct typed_store *store, const struct request *request, struct reply *reply)
{
    bool is_ada = slice_equal(request->login.user, slice_of_text("ada"));

    reply->login.is_user = is_ada && slice_equal(request->login.password, slice_of_text("secret"));
    if (!reply->login.is_user && (is_ada || store->asks_who))
        reply->err = ERR_DENIED;
    store->is_ada |= reply->login.is_user;
}

static void data_serve(struct typed_store *store, const struct request *request,
                       struct reply *reply)
{
    if (request->method == METHOD_GROUP && request->list.counts)
        count(store, request, reply);
    else if (request->method == METHOD_GROUP)
        list(store, request, reply);
    else if (!request->lock.is_bare)
        one(store, request, reply);
}

// ---- programs -----------------------------------------------------------------------------------

// The real executor runs a program on a copy of the records.
struct running {
    struct execution execution; // first, for its callbacks
    struct typed_store *store;
    struct typed_store copy;
    struct slice groups;
    struct arena *arena;
    bool has_written;
};

static void records_copy(struct typed_store *to, const struct typed_store *from)
{
    while (to->count)
        drop(to, to->count - 1);
    for (uint32_t i = 0; i < from->count; i++) {
        const struct typed_record *record = &from->records[i];
        struct typed_record *copy =
            add(to, &(struct request){.bucket = buffer_slice(&record->bucket),
                                      .key = buffer_slice(&record->key)});

        buffer_add_slice(&copy->value, buffer_slice(&record->value));
        copy->expires_ms = record->expires_ms;
        copy->generation = record->generation;
    }
    to->generation = from->generation;
}

static void deadline_inherit(const struct typed_store *store, struct request *request)
{
    char kind;

    for (uint32_t i = 0; i < store->count && !request->set && !request->write.ttl_ms; i++) {
        if (is_neighbour(store, &store->records[i], request, &kind) && kind) {
            request->write.expires_ms = store->records[i].expires_ms;
            request->set = PUT_SET_EXPIRES;
        }
    }
}

static enum serving program_serve(struct execution *execution, const struct request *request,
                                  struct reply *out)
{
    struct running *self = (struct running *)execution;
    struct typed_store *store = &self->copy;
    struct request inheriting = *request;
    uint8_t low[sizeof(uint64_t)];
    struct key key;
    char kind;

    *out = (struct reply){.method = request->method};
    out->err = key_make(SEED, SHARDS, execution->bucket, request->key, &key);
    if (out->err)
        return SERVING_DONE;
    bytes_put_u64(low, key.low);
    if (!memmem(self->groups.data, self->groups.size, low, sizeof low))
        return SERVING_UNDECLARED;
    if (request->method == METHOD_PUT || request->method == METHOD_ADD)
        deadline_inherit(store, &inheriting);
    data_serve(store, &inheriting, out);
    if (request->method == METHOD_GET && out->kv.version_count) { // it must outlast later writes
        out->kv.versions = memcpy(arena_alloc(self->arena, sizeof *out->kv.versions),
                                  out->kv.versions, sizeof *out->kv.versions);
        out->kv.versions->value = arena_copy(self->arena, out->kv.versions->value);
    }
    for (uint32_t i = 0; request->method == METHOD_EXPIRE && i < store->count; i++) {
        if (is_neighbour(store, &store->records[i], request, &kind))
            store->records[i].expires_ms = deadline(store, request);
    }
    self->has_written |= method_writes(request->method) && !out->err;
    return SERVING_DONE;
}

static void program_end_part(struct execution *execution, bool keeps)
{
    struct running *self = (struct running *)execution;

    records_copy(keeps ? self->store : &self->copy, keeps ? &self->copy : self->store);
    self->has_written &= keeps;
}

static int program_refusal(struct execution *execution, const struct request *request,
                           const char **out_why)
{
    struct typed_store *store = ((struct running *)execution)->store;

    return store->all.calls->refusal(store, request, out_why);
}

static bool program_has_memory(struct execution *execution, size_t size)
{
    (void)size;
    return !((struct running *)execution)->store->is_full;
}

static void program_run(struct typed_store *store, const struct request *request,
                        struct arena *arena, struct reply *reply)
{
    struct running self = {.execution = {.bucket = request->bucket,
                                         .code = program_of(request).code,
                                         .topology = store->topology,
                                         .now_ms = sessions_time_ms(&store->all),
                                         .expiry_ms = store->all.expiry_ms,
                                         .value_max = store->all.value_max,
                                         .may_run_long = true,
                                         .serve = program_serve,
                                         .end_part = program_end_part,
                                         .refusal = program_refusal,
                                         .has_memory = program_has_memory},
                           .store = store,
                           .copy.all.now_ms = store->all.now_ms,
                           .groups = program_of(request).groups,
                           .arena = arena};
    struct program_result result = {0};
    struct buffer bytes = {0};

    records_copy(&self.copy, store);
    executor_run(&self.execution, NULL);
    if (store->oversized) {
        store->oversized -= 1;
        self.execution.end = EXECUTION_DECLINED;
    }
    program_end_part(&self.execution, self.execution.end == EXECUTION_COMMITS);
    result.outcome = self.execution.end == EXECUTION_DECLINED ? PROGRAM_TOO_LARGE : PROGRAM_RAN;
    result.acks = self.has_written;
    result.output = buffer_slice(&self.execution.output);
    program_result_encode(&result, &bytes);
    reply->kv.version_count = 1;
    reply->kv.versions = arena_new(arena, sizeof *reply->kv.versions);
    reply->kv.versions->value = arena_copy(arena, buffer_slice(&bytes));
    records_copy(&self.copy, &(struct typed_store){0});
    free(self.copy.records);
    buffer_done(&self.execution.output);
    buffer_done(&bytes);
}

// ---- requests -----------------------------------------------------------------------------------

static void answer(struct typed_store *store, uint32_t id, const struct request *request)
{
    struct reply reply = {.method = request->method, .err = store->fails};
    struct member_view self = {.state = MEMBER_ALIVE};
    struct arena arena = {0};

    self.member.id = NODE;
    if (store->fails)
        reply.text = slice_of_text("the test says so");
    else if (request->method == METHOD_LOGIN)
        log_in(store, request, &reply);
    else if (request->method == METHOD_TOPOLOGY) {
        reply.cluster.topology = store->topology;
        reply.cluster.members = &self;
        reply.cluster.member_count = 1;
    } else if (request->method == METHOD_STATUS || request->method == METHOD_SIZES)
        reply.err = ERR_UNAVAILABLE;
    else if (request_is_program(request))
        program_run(store, request, &arena, &reply);
    else
        data_serve(store, request, &reply);
    session_reply(&store->session, id, &reply);
    arena_done(&arena);
}

static void hold(struct typed_store *store, uint32_t id, const struct request *request)
{
    struct held_ask *held;

    store->held = memory_grow(store->held, (store->held_count + 1) * sizeof *store->held);
    held = &store->held[store->held_count++];
    *held = (struct held_ask){.id = id};
    held->request = request_copy(request, arena_alloc(&held->arena, request_bytes(request)));
}

// ---- the session --------------------------------------------------------------------------------

static void ask(void *client, uint32_t id, const struct request *request)
{
    struct typed_store *store = client;

    store->asked++;
    if (request->lock.is_bare ? store->holds_locks : store->holds)
        hold(store, id, request);
    else
        answer(store, id, request);
}

static int refusal(void *client, const struct request *request, const char **out_why)
{
    struct slice name = group_name(request->bucket, request->key);
    const char *denied = ((struct typed_store *)client)->denied;

    *out_why = "the test says so";
    if (((struct typed_store *)client)->is_read_only && method_writes(request->method))
        return ERR_DENIED;
    return denied && slice_is(name, denied) ? ERR_DENIED : 0;
}

static void expect(void *client, const struct key *named, size_t count)
{
    struct buffer *expected = &((struct typed_store *)client)->expected;
    struct slice group, rest;

    for (size_t i = 0; i < count; i++) {
        check(group_decode(named[i].key, &group, &rest) == 0 && rest.size == 0);
        buffer_add_slice(expected, named[i].bucket);
        buffer_add_u8(expected, '/');
        buffer_add_slice(expected, group);
        buffer_add_slice(expected, slice_of_text(i + 1 < count ? " " : " | "));
    }
}

static struct buffer *output(void *client)
{
    return &((struct typed_store *)client)->output;
}

static bool has_room(void *client, size_t size)
{
    (void)size;
    return !((struct typed_store *)client)->is_full;
}

static const char *address(void *client, uint64_t member)
{
    (void)client;
    return member == NODE ? "127.0.0.1:6379" : NULL;
}

static bool knows(void *client)
{
    const struct typed_store *store = client;

    return !store->asks_who || store->is_ada;
}

static void log_out(void *client)
{
    ((struct typed_store *)client)->is_ada = false;
}

static struct slice user(void *client)
{
    return slice_of_text(((struct typed_store *)client)->is_ada ? "ada" : "");
}

static bool has_lock_sets(void *client)
{
    return !((struct typed_store *)client)->lacks_lock_sets;
}

static const struct session_calls calls = {.ask = ask,
                                           .refusal = refusal,
                                           .expect = expect,
                                           .output = output,
                                           .has_room = has_room,
                                           .address = address,
                                           .knows = knows,
                                           .log_out = log_out,
                                           .user = user,
                                           .has_lock_sets = has_lock_sets};

void typed_store_init(struct typed_store *store)
{
    static struct member member = {.id = NODE, .name = "a", .host = "a", .weight = 100};
    static uint16_t owners[SHARDS];
    static struct topology topology = {.epoch = 1,
                                       .cluster = 1,
                                       .seed = SEED,
                                       .shards = SHARDS,
                                       .replicas = 1,
                                       .members = &member,
                                       .member_count = 1,
                                       .owners = owners};

    *store = (struct typed_store){.topology = &topology};
    store->all = (struct sessions){.calls = &calls,
                                   .value_max = 1 << 20,
                                   .commands_max = 16,
                                   .held_max = 64 << 20,
                                   .may_flush = true,
                                   .self = NODE,
                                   .shards = SHARDS,
                                   .seed = SEED,
                                   .now_ms = 1800000000000,
                                   .expiry_ms = 1800000000000,
                                   .started_ms = 1799999900000};
    session_init(&store->session, &store->all, store);
}

void typed_store_done(struct typed_store *store)
{
    session_done(&store->session);
    check(store->all.held == 0);
    sessions_done(&store->all);
    while (store->count)
        drop(store, store->count - 1);
    for (uint32_t i = 0; i < store->held_count; i++)
        arena_done(&store->held[i].arena);
    free(store->held);
    free(store->records);
    buffer_done(&store->output);
    buffer_done(&store->expected);
}

void typed_store_release(struct typed_store *store, uint32_t at)
{
    struct held_ask held = store->held[at];

    store->held_count--;
    memmove(&store->held[at], &store->held[at + 1], (store->held_count - at) * sizeof *store->held);
    answer(store, held.id, &held.request);
    arena_done(&held.arena);
}

const char *typed_store_heard(struct typed_store *store)
{
    static char text[1 << 16];

    while (store->session.is_due)
        session_work(&store->session);
    check(store->output.size < sizeof text);
    if (store->output.size)
        memcpy(text, store->output.data, store->output.size);
    text[store->output.size] = 0;
    store->output.size = 0;
    return text;
}

const char *typed_store_say(struct typed_store *store, const char *bytes)
{
    struct slice rest = slice_of_text(bytes);
    size_t size = 1;

    store->all.expiry_ms = store->all.now_ms;
    while (size && rest.size) {
        size = session_take(&store->session, rest);
        rest = slice_of(rest.data + size, rest.size - size);
        while (store->session.is_due)
            session_work(&store->session);
    }
    return typed_store_heard(store);
}
