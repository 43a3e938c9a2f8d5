// SPDX-License-Identifier: Apache-2.0
#include "node/resp/locked/draft.h"

#include "base/check.h"
#include "base/rng.h"
#include "node/data/hash.h"
#include "node/resp/script/watched.h"

enum { SLOTS_MIN = 16, COMMAND_STEPS = 50, REQUEST_STEPS = 20, ITEM_STEPS = 10 };
enum { REPLY_SIZE_MAX = 64 << 20 };
enum { EXPIRY_SKEW_MS = 1000 }; // by which an owner's cluster time may be ahead of this node's

// Records that a run writes sort after those that it has read.
#define STAMP_FIRST (UINT64_C(1) << 63)

// ---- records ------------------------------------------------------------------------------------

static struct draft_record **slot_of(const struct draft *draft, struct slice key)
{
    return &draft->slots[hash_128(key, draft->task->session->all->seed).low % draft->slot_count];
}

static void slot_add(const struct draft *draft, struct draft_record *record)
{
    struct draft_record **slot = slot_of(draft, record->key);

    record->chain = *slot;
    *slot = record;
}

static void slots_grow(struct draft *draft)
{
    draft->slot_count = draft->slot_count ? 4 * draft->slot_count : SLOTS_MIN;
    draft->slots = arena_new(&draft->task->arena, draft->slot_count * sizeof(void *));
    for (struct draft_record *record = draft->first; record; record = record->next)
        slot_add(draft, record);
}

// Creates the record if the draft has none with this key.
static struct draft_record *record_of(struct draft *draft, struct slice key)
{
    struct draft_record *record;

    if (draft->count == draft->slot_count)
        slots_grow(draft);
    for (record = *slot_of(draft, key); record; record = record->chain) {
        if (slice_equal(record->key, key))
            return record;
    }
    record = arena_new(&draft->task->arena, sizeof *record);
    record->key = arena_copy(&draft->task->arena, key);
    record->kind = group_kind_of(key);
    *(draft->last ? &draft->last->next : &draft->first) = record;
    draft->last = record;
    draft->count += 1;
    slot_add(draft, record);
    return record;
}

static struct slice bytes_of(struct draft *draft, struct arena *arena,
                             const struct typed_view *view)
{
    char memory[VIEW_DIGITS];
    struct request request;

    task_value(draft->task, view_text(view, memory), &request);
    return arena_copy(arena, request.write.value);
}

bool draft_learn(struct draft *draft, const struct scan_item *item)
{
    struct draft_record *record = record_of(draft, item->key);
    struct arena *arena = &draft->task->arena;
    bool is_new = !record->is_known;
    struct typed_view view;

    typed_view(item->versions, item->version_count, &view);
    record->is_known = true;
    record->was = (struct draft_value){0};
    record->token = arena_copy(arena, item->token);
    record->is_gone = view.kind == TYPED_NOTHING && item->token.size;
    record->base = typed_base(item->versions, item->version_count);
    if (view.kind == TYPED_NOTHING)
        return is_new;
    draft->fingerprint += watched_fingerprint(item);
    record->was = (struct draft_value){.bytes = bytes_of(draft, arena, &view),
                                       .expiry.at_ms = view.expires_ms,
                                       .stamp = view.stamp};
    record->is_one_sum = item->version_count == 1 && view.kind == TYPED_NUMBER;
    return is_new;
}

static uint32_t *present_of(struct draft *draft, enum group_kind kind)
{
    return &draft->present[kind == GROUP_TEXT   ? 0
                           : kind == GROUP_HASH ? 1
                           : kind == GROUP_SET  ? 2
                                                : 3];
}

static uint32_t present_all(const struct draft *draft)
{
    return draft->present[0] + draft->present[1] + draft->present[2] + draft->present[3];
}

static bool is_other_kind(struct draft *draft, enum group_kind kind)
{
    return present_all(draft) && !*present_of(draft, kind);
}

// ---- requests for one record --------------------------------------------------------------------

static void expiry_take(struct draft *draft, const struct request *request,
                        struct draft_expiry *expiry)
{
    if (request->set & PUT_SET_EXPIRES && request->write.expires_ms == expiry->at_ms)
        return; // KEEPTTL
    if (request->set & PUT_SET_EXPIRES)
        *expiry = (struct draft_expiry){request->write.expires_ms, 0, true};
    else if (request->write.ttl_ms)
        *expiry = (struct draft_expiry){draft->all.now_ms + request->write.ttl_ms,
                                        request->write.ttl_ms, true};
    else
        *expiry = (struct draft_expiry){.is_set = request->method == METHOD_EXPIRE};
}

static void record_write(struct draft *draft, struct draft_record *record, struct slice bytes)
{
    if (!record->is.bytes.size) {
        record->is.expiry = present_all(draft) ? draft->expiry : (struct draft_expiry){0};
        draft->expiry = record->is.expiry;
        *present_of(draft, record->kind) += 1;
    }
    record->is.bytes = bytes;
    record->is.position = (struct slice){0};
    record->is.stamp = ++draft->stamp;
}

static void record_remove(struct draft *draft, struct draft_record *record)
{
    record->is = (struct draft_value){0};
    record->is_replaced = true;
    *present_of(draft, record->kind) -= 1;
}

// The expiry that was read does not pass during a run, but one that the run has set may be over.
static bool has_lapsed(const struct draft *draft, const struct draft_expiry *expiry)
{
    return expiry->is_set && expiry->at_ms && !expiry->ttl_ms &&
           expiry->at_ms <= draft->all.expiry_ms;
}

static void record_put(struct draft *draft, struct draft_record *record,
                       const struct request *request)
{
    record_write(draft, record, arena_copy(&draft->task->pages, request->write.value));
    if (record->kind == GROUP_TEXT || request->set & PUT_SET_EXPIRES) {
        expiry_take(draft, request, &record->is.expiry);
        draft->expiry = record->is.expiry;
    }
    record->is_replaced = true;
    if (has_lapsed(draft, &record->is.expiry))
        record_remove(draft, record);
}

static void record_add(struct draft *draft, struct draft_record *record, int64_t amount,
                       struct reply *reply)
{
    struct slice bytes = record->is.bytes;
    struct typed_view view = {.kind = TYPED_NUMBER};
    const char *why = NULL;

    if (bytes.size && !typed_integer(slice_of(bytes.data + 1, bytes.size - 1), &view.number))
        why = "value is not an integer or out of range";
    else if (__builtin_add_overflow(view.number, amount, &view.number))
        why = "increment or decrement would overflow";
    if (why) {
        *reply =
            (struct reply){.method = METHOD_ADD, .err = ERR_INVALID, .text = slice_of_text(why)};
        return;
    }
    record_write(draft, record, bytes_of(draft, &draft->task->pages, &view));
    record->is_replaced |= __builtin_add_overflow(record->amount, amount, &record->amount);
    record->is_added = true;
    reply->kv.number = view.number;
}

struct scan_item draft_item(struct draft *draft, struct draft_record *record)
{
    (void)budget_spend(draft->budget, ITEM_STEPS + record->is.bytes.size / BUDGET_STEP_BYTES);
    // The counter keeps the records of a plain commit in order (gathered_sort).
    record->version = (struct version){.dot = {1, 1 + record->base.counter},
                                       .stamp = record->is.stamp,
                                       .expires_ms = record->is.expiry.at_ms,
                                       .value = record->is.bytes};
    return (struct scan_item){.bucket = database_bucket(draft->session.scope.database),
                              .key = record->key,
                              .versions = &record->version,
                              .version_count = 1};
}

// The store may refuse every new field or member of a key that has two types, so repeating such a
// write is futile. The command fails with WRONGTYPE, as it does outside a script.
static bool cannot_create(struct draft *draft, const struct draft_record *record,
                          const struct request *request)
{
    return draft->had_conflict && !record->was.bytes.size &&
           (request->method == METHOD_PUT || request->method == METHOD_ADD) &&
           *present_of(draft, record->kind) != present_all(draft);
}

// A request without the value is for the whole key, including the records that have not been read.
static void record_expire(struct draft *draft, struct draft_record *record,
                          const struct request *request)
{
    expiry_take(draft, request, &record->is.expiry);
    draft->expiry = record->is.expiry;
    if (!request->write.follows_read || request->write.value.size)
        return;
    draft->renews = true;
    draft->budget->steps += draft->count;
    for (record = draft->first; record; record = record->next) {
        if (record->is.bytes.size)
            record->is.expiry = draft->expiry;
    }
}

// Nothing else writes to a draft, so a record is always unchanged since a command has read it.
static void record_serve(struct draft *draft, const struct request *request, struct reply *reply)
{
    struct draft_record *record = record_of(draft, request->key);
    bool exists = record->is.bytes.size;

    draft->misses += !record->is_known && !draft->is_whole;
    reply->kv.found = reply->kv.replaced = exists;
    reply->kv.token = slice_of_text("draft");
    if (!exists && (is_other_kind(draft, record->kind) || cannot_create(draft, record, request)))
        reply->err = ERR_KIND;
    else if (request->write.condition == (exists ? CONDITION_ABSENT : CONDITION_PRESENT))
        reply->err = ERR_PRECONDITION;
    else if (request->method == METHOD_PUT)
        record_put(draft, record, request);
    else if (request->method == METHOD_ADD)
        record_add(draft, record, request->write.amount, reply);
    record->is_conditional |= request->write.condition && !reply->err;
    if (!exists || reply->err)
        return;
    if (request->method == METHOD_GET) {
        reply->kv.versions = draft_item(draft, record).versions;
        reply->kv.version_count = 1;
    } else if (request->method == METHOD_EXPIRE) {
        record_expire(draft, record, request);
    } else if (request->method == METHOD_DELETE) {
        draft->removes |= request->removes == REMOVES_KEY;
        if (request->removes == REMOVES_KEY)
            draft->origin = NULL;
        record_remove(draft, record);
    }
}

// ---- requests for the group ---------------------------------------------------------------------

static void group_count(struct draft *draft, const struct request *request, struct reply *reply)
{
    enum group_kind kind = group_kind_of(request->key);

    reply->scan.has_count = true;
    reply->scan.count = *present_of(draft, kind);
    reply->err = is_other_kind(draft, kind) ? ERR_KIND : 0;
    if (draft->is_whole)
        return;
    // The owners' count is of no use if the key has two types or has expired since it was read.
    if (reply->scan.count != present_all(draft))
        draft->wants_whole = true;
    else if (draft->stored_count < draft->present_before)
        draft->wants_count = (uint8_t)kind;
    else
        reply->scan.count += draft->stored_count - draft->present_before;
}

static bool is_after(const struct draft *draft, const struct draft_record *record,
                     const struct request *request)
{
    uint8_t place[TREE_KEY_SIZE];
    struct key key;

    if (request->list.after.size != TREE_KEY_SIZE)
        return true;
    draft->budget->steps += ITEM_STEPS + record->key.size / BUDGET_STEP_BYTES;
    check(key_make(draft->all.seed, 1, request->bucket, record->key, &key) == 0);
    key_tree(&key, place);
    return memcmp(place, request->list.after.data, TREE_KEY_SIZE) > 0;
}

// All records make one page, in no order. A command that asks for one record only
// wants the key's type or expiry, which any record has.
static void group_list(struct draft *draft, const struct request *request, struct reply *reply)
{
    bool wants_any = request->list.items_max == 1 && !request->list.after.size;

    draft->wants_whole |= !draft->is_whole && !wants_any;
    draft->items.size = 0;
    for (struct draft_record *record = draft->first; record; record = record->next) {
        struct scan_item item;

        draft->budget->steps += 1;
        if (!record->is.bytes.size || !is_after(draft, record, request))
            continue;
        item = draft_item(draft, record);
        buffer_add(&draft->items, &item, sizeof item);
        reply->scan.item_count += 1;
        if (wants_any)
            break;
    }
    reply->scan.items = (void *)draft->items.data;
}

// ---- the session --------------------------------------------------------------------------------

// Returns the draft of the request's key, or NULL.
static struct draft *draft_for(struct draft *draft, const struct request *request)
{
    struct slice group, rest;
    uint32_t at;

    if (group_decode(request->key, &group, &rest))
        return NULL;
    at = key_list_find(draft->list, group);
    if (draft->list.count)
        return at < draft->list.count ? draft->drafts[at] : NULL;
    if (!draft->key.data)
        draft->key = slice_of(
            memcpy(arena_alloc(&draft->task->arena, group.size + 1), group.data, group.size),
            group.size);
    return slice_equal(group, draft->key) ? draft : NULL;
}

static int refusal(void *client, const struct request *request, const char **out_why)
{
    const struct session *outer = ((struct draft *)client)->task->session;

    return outer->all->calls->refusal(outer->client, request, out_why);
}

// The checks that the store makes before it looks at a key.
static int admit(struct draft *draft, const struct request *request, const char **out_why)
{
    struct slice group, rest;
    int err = request->is_authorized ? 0 : refusal(draft, request, out_why);

    if (err)
        return err;
    *out_why = "the value is larger than value-max";
    if (request_write(request)->value.size > draft->all.value_max)
        return ERR_TOO_LARGE;
    *out_why = GROUP_SIZE_TEXT;
    if (group_decode(request->key, &group, &rest) == 0 && group.size + rest.size > GROUP_SIZE_MAX)
        return ERR_TOO_LARGE;
    *out_why = "the command cannot run here";
    draft->has_other_key |= !draft_for(draft, request);
    if (draft->has_other_key ||
        !budget_spend(draft->budget,
                      REQUEST_STEPS + (request->key.size + request_write(request)->value.size) /
                                          BUDGET_STEP_BYTES))
        return ERR_INVALID;
    return 0;
}

// Whether the stored value is the remainder of an interrupted RENAME.
static bool is_remainder(const struct draft *draft)
{
    for (const struct draft_record *record = draft->first; record && draft->journal.exists;
         record = record->next) {
        draft->budget->steps += 1;
        if (record->was.bytes.size && record->was.stamp <= draft->journal.newest)
            return true;
    }
    return false;
}

// RENAME reads the journal of the key that stores its value, whatever names and stamps the run has
// given that value since. Its writes are ignored, because the commit writes the journal.
static void journal_serve(struct draft *first, uint32_t id, const struct request *request)
{
    struct draft *source = request->method == METHOD_GET ? draft_for(first, request) : NULL;
    struct draft *origin = source && !source->is_copy ? source->origin : NULL;
    struct reply reply = {.method = request->method};
    struct version version = {.dot = {1, 1}};
    struct request put;

    if (origin && origin->present_before)
        origin->wants_journal = true;
    if (origin && is_remainder(origin)) {
        rename_journal_value(first->task, UINT64_MAX, origin->journal.target, &put);
        version.value = put.write.value;
        reply.kv.found = true;
        reply.kv.versions = &version;
        reply.kv.version_count = 1;
    }
    session_reply(&first->session, id, &reply);
}

static void ask(void *client, uint32_t id, const struct request *request)
{
    struct draft *first = client, *draft = first;
    struct reply reply = {.method = request->method};
    const char *why = "";

    if (id == TASK_ID_NONE)
        return;
    if (!slice_equal(request->bucket, database_bucket(draft->task->scope.database))) {
        journal_serve(first, id, request);
        return;
    }
    reply.err = admit(draft, request, &why);
    if (!reply.err)
        draft = draft_for(first, request);
    if (!reply.err && method_writes(request->method) && !draft->write_rank)
        draft->write_rank = ++first->written;
    // The records that have not been read would reveal the key's type and expiry.
    draft->wants_whole |= !reply.err && !draft->is_whole && !present_all(draft);
    if (reply.err)
        reply.text = slice_of_text(why);
    else if (request->method == METHOD_GROUP && request->list.counts)
        group_count(draft, request, &reply);
    else if (request_is_ordered(request))
        spans_serve(draft, request, &reply);
    else if (request->method == METHOD_GROUP)
        group_list(draft, request, &reply);
    else if (!request->lock.is_bare)
        record_serve(draft, request, &reply);
    first->is_void |= draft->wants_whole;
    session_reply(&first->session, id, &reply);
}

static struct buffer *output(void *client)
{
    return &((struct draft *)client)->output;
}

static bool has_room(void *client, size_t size)
{
    (void)client;
    return size <= REPLY_SIZE_MAX;
}

static bool knows(void *client)
{
    const struct session *outer = ((struct draft *)client)->task->session;

    return outer->all->calls->knows(outer->client);
}

// ---- runs ---------------------------------------------------------------------------------------

void draft_begin(struct draft *draft, struct budget *budget, bool is_3)
{
    static const struct session_calls calls = {
        .ask = ask, .refusal = refusal, .output = output, .has_room = has_room, .knows = knows};
    const struct sessions *outer = draft->task->session->all;

    arena_reset(&draft->task->pages);
    memset(draft->present, 0, sizeof draft->present);
    draft->budget = budget;
    draft->stamp = STAMP_FIRST;
    draft->write_rank = draft->written = 0;
    draft->origin = draft;
    draft->obstacle = NULL;
    draft->is_void = draft->is_copy = false;
    draft->spans.wanted_items = draft->misses = draft->wants_count = 0;
    draft->refused = (struct slice){0};
    draft->wants_whole = draft->has_other_key = draft->renews = draft->removes = false;
    for (struct draft_record *record = draft->first; record; record = record->next) {
        record->is = record->was;
        record->is_replaced = record->is_added = record->is_conditional = false;
        record->amount = 0;
        if (!record->is.bytes.size)
            continue;
        draft->expiry = record->is.expiry;
        *present_of(draft, record->kind) += 1;
    }
    draft->present_before = present_all(draft);
    draft->all = (struct sessions){.calls = &calls,
                                   .value_max = outer->value_max,
                                   .commands_max = 1,
                                   .held_max = REPLY_SIZE_MAX,
                                   .self = draft->seed, // SPOP draws from it
                                   .shards = outer->shards,
                                   .seed = outer->seed,
                                   .has_renewals = outer->has_renewals,
                                   .has_sorted_sets = outer->has_sorted_sets,
                                   .expiry_ms = outer->expiry_ms,
                                   .now_ms = sessions_time_ms(outer)};
    session_init(&draft->session, &draft->all, draft);
    draft->session.scope = draft->task->scope;
    draft->session.is_3 = is_3;
}

void draft_end(struct draft *draft)
{
    session_done(&draft->session);
    sessions_done(&draft->all);
    buffer_done(&draft->output);
    buffer_done(&draft->items);
}

static bool may_have_expired(const struct draft *draft, const struct draft_record *record)
{
    return record->was.expiry.at_ms &&
           record->was.expiry.at_ms <= draft->task->session->all->expiry_ms + EXPIRY_SKEW_MS;
}

uint64_t draft_renewal_due_ms(const struct draft *draft)
{
    for (const struct draft_record *record = draft->first; record && draft->is_paged;
         record = record->next) {
        if (may_have_expired(draft, record) &&
            (draft->renews ||
             (!record->is_replaced && record->is.expiry.at_ms != record->was.expiry.at_ms)))
            return record->was.expiry.at_ms;
    }
    return UINT64_MAX;
}

bool draft_outlive(struct draft *draft)
{
    bool has_expired = false;

    for (const struct draft_record *record = draft->first; record; record = record->next)
        has_expired |= may_have_expired(draft, record);
    if (!has_expired || draft_renewal_due_ms(draft) != UINT64_MAX)
        return false;
    for (struct draft_record *record = draft->first; record; record = record->next) {
        record->is_gone |= record->was.bytes.size > 0;
        record->is_replaced = true;
        record->was = (struct draft_value){0};
    }
    draft->renews = false;
    return true;
}

// Follows a RENAME, RENAMENX or COPY that has just succeeded.
static void rename_follow(struct draft *first, const struct slice *args)
{
    struct slice reply = buffer_slice(&first->output);
    const struct command *command;
    struct draft *source, *target;

    if (first->list.count < 2 || !(slice_is(reply, "+OK\r\n") || slice_is(reply, ":1\r\n")))
        return;
    command = command_for(&first->all.args);
    if (command->start != rename_start && command->start != rename_copy)
        return;
    source = first->drafts[key_list_find(first->list, args[1])];
    target = first->drafts[key_list_find(first->list, args[2])];
    // After finishing a RENAME, the source has the records of two stored keys but only one origin.
    if (source != target && source->origin && !source->is_copy &&
        slice_equal(source->origin->journal.target, source->key) && is_remainder(source->origin))
        first->obstacle = "a RENAME of these keys was interrupted; first repeat it by itself";
    target->origin = source->origin;
    target->is_copy = source->is_copy || command->start == rename_copy;
    if (command->start == rename_start && source != target)
        source->origin = NULL;
}

struct slice draft_run(struct draft *draft, const struct slice *args, uint32_t count)
{
    struct session *session = &draft->session;

    draft->output.size = 0;
    session_run(session, args, count);
    while (session->is_due)
        session_work(session);
    check(session_is_idle(session));
    rename_follow(draft, args);
    (void)budget_spend(draft->budget,
                       COMMAND_STEPS + count + draft->output.size / BUDGET_STEP_BYTES);
    return buffer_slice(&draft->output);
}
