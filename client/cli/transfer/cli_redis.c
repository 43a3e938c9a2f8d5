// SPDX-License-Identifier: Apache-2.0
// The databases of each master are read in batches of keys, with four pipelined steps:
//
//     SCAN ─▶ type and TTL of each key ─▶ size of each key ─▶ GET, HSCAN or SSCAN
//
// Redis counts unsent replies against maxmemory, and evicts keys to make room for them. The last
// step therefore requests only a fraction of the server's free memory at a time.
#include "client/cli/transfer/cli_redis.h"

#include "base/check.h"
#include "base/err.h"
#include "base/text.h"
#include "client/cli/transfer/redis_survey.h"
#include "client/cli/transfer/redis_usage.h"
#include "client/lib/api.h"
#include "node/data/hash.h"
#include "node/data/topology.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    BATCH = 256,           // keys, fields or members of one page
    PAGE_UNMEASURED = 10,  // fields or members, if the server does not report a key's size
    BUDGET_MIN = 16 << 10, // bytes; every connection has a reply buffer of this size anyway
    BUDGET_MAX = 8 << 20,
    BUDGET_SHARE = 16, // of the free memory
    PIECEWISE_READS_MAX = 4
};

// Those before TYPE_LIST can be copied.
enum type {
    TYPE_STRING,
    TYPE_HASH,
    TYPE_SET,
    TYPE_ZSET,
    TYPE_LIST,
    TYPE_STREAM,
    TYPE_OTHER,
    TYPES
};
static const char *const type_names[] = {"string", "hash",   "set",  "zset",
                                         "list",   "stream", "other"};

struct pending_key {
    struct slice name;
    enum type type;
    uint64_t expires_ms;
    const char *cursor; // of the next page; NULL: the key is finished
    uint64_t page_count, page_bytes;
    bool was_found;
};

struct redis_source {
    struct redis_link link;
    const char *address; // as given
    struct slice user;
    struct arena lasting;
    struct redis_master *next_master;
    // the server that is being read
    const struct redis_master *master; // NULL: none
    struct redis_survey before;
    uint64_t budget;  // bytes of replies in flight
    uint64_t scanned; // keys
    int database;
    const char *cursor; // of SCAN; NULL: the database is finished
    // the batch
    struct arena arena;
    struct pending_key *keys;
    size_t count, at, requested; // the replies for the keys from `at` to `requested` are in flight
    int64_t elements;            // left in the reply that is being read
    // the result
    uint64_t unsupported[TYPES];
    uint64_t beyond, vanished, sketches, refused;
};

// ---- batches ------------------------------------------------------------------------------------

// Reads on from the first token of a page. Returns the next cursor, which is NULL at the end.
static const char *page_begin(struct redis_source *redis, struct resp_token first,
                              int64_t *out_count)
{
    struct redis_link *link = &redis->link;
    struct slice cursor;

    (void)redis_link_expect(link, first, '*');
    cursor = redis_link_expect(link, resp_take(&link->reply), '$').text;
    *out_count = redis_link_expect(link, resp_take(&link->reply), '*').number;
    if (!cursor.size || slice_is(cursor, "0"))
        return NULL;
    return arena_text(&redis->arena, "%.*s", (int)cursor.size, (const char *)cursor.data);
}

static struct slice element_take(struct redis_source *redis)
{
    redis->elements--;
    return redis_link_expect(&redis->link, resp_take(&redis->link.reply), '$').text;
}

// SCAN also lists a key that an interrupted migration has left in another master's slot, or that
// the user may not read. Such an error concerns only that key, and counts as a loss.
static bool is_key_refused(struct source *source, const struct pending_key *key,
                           struct resp_token reply)
{
    static const char *const errors[] = {"MOVED ", "ASK ", "TRYAGAIN ", "CLUSTERDOWN Hash slot",
                                         "NOPERM "};
    enum { NAMED_MAX = 10 };
    struct redis_source *redis = source->redis;
    struct buffer name = {0};
    bool is_refused = false;

    for (size_t i = 0; reply.type == '-' && i < sizeof errors / sizeof *errors; i++)
        is_refused |= reply.text.size >= strlen(errors[i]) &&
                      memcmp(reply.text.data, errors[i], strlen(errors[i])) == 0;
    if (!is_refused || memmem(reply.text.data, reply.text.size, "command", 7))
        return false;
    source->unsupported++;
    text_add_shown(&name, key->name);
    buffer_add_format(&name, " is not copied: Redis answers: ");
    text_add_shown(&name, reply.text);
    if (redis->refused++ < NAMED_MAX)
        complain("%s: %.*s", source->input.name, (int)name.size, (const char *)name.data);
    buffer_done(&name);
    return true;
}

// A time to live is converted with the local clock, so the clock of the server does not matter.
static void key_describe(struct source *source, struct pending_key *key)
{
    struct redis_source *redis = source->redis;
    struct redis_link *link = &redis->link;
    struct resp_token reply = redis_link_reply(link);
    struct slice type;
    int64_t ttl_ms;
    bool exists;

    if (is_key_refused(source, key, reply)) {
        (void)redis_link_reply(link); // to PTTL
        return;
    }
    type = redis_link_expect(link, reply, '+').text;
    exists = type.size && !slice_is(type, "none");
    while (key->type < TYPE_OTHER && !slice_is(type, type_names[key->type]))
        key->type++;
    reply = redis_link_reply(link);
    if (is_key_refused(source, key, reply))
        return;
    ttl_ms = redis_link_expect(link, reply, ':').number;
    key->expires_ms = ttl_ms >= 0 ? cli_wall_ms() + (uint64_t)ttl_ms : 0;
    if (!exists || ttl_ms == -2) {
        redis->vanished += !link->failure[0];
    } else if (key->type < TYPE_LIST) {
        key->cursor = "0";
    } else {
        redis->unsupported[key->type]++;
        source->unsupported++;
    }
}

// An error counts as size 0 here, and is reported when the key is read.
static void keys_measure(struct redis_source *redis)
{
    static const char *const lengths[] = {"STRLEN", "HLEN", "SCARD", "ZCARD"};
    struct pending_key *end = redis->keys + redis->count;

    for (const struct pending_key *key = redis->keys; key < end; key++) {
        redis_link_add(&redis->link, key->name, "%s ?", lengths[key->type]);
        if (key->type != TYPE_STRING)
            redis_link_add(&redis->link, key->name, "MEMORY USAGE ? SAMPLES 4096");
    }
    for (struct pending_key *key = redis->keys; key < end; key++) {
        uint64_t length = (uint64_t)redis_link_reply(&redis->link).number, bytes, each;

        key->page_bytes = length;
        if (key->type == TYPE_STRING)
            continue;
        bytes = (uint64_t)redis_link_reply(&redis->link).number;
        each = bytes && length ? bytes / length + 1 : redis->budget / PAGE_UNMEASURED;
        key->page_count = redis->budget / each < BATCH ? redis->budget / each + 1 : BATCH;
        key->page_bytes = each * (length < key->page_count ? length : key->page_count);
    }
}

static void finished_keys_drop(struct redis_source *redis)
{
    size_t kept = 0;

    for (size_t i = 0; i < redis->count; i++) {
        if (redis->keys[i].cursor)
            redis->keys[kept++] = redis->keys[i];
    }
    redis->count = kept;
    redis->at = redis->requested = 0;
}

static void batch_read(struct source *source)
{
    struct redis_source *redis = source->redis;

    redis_link_add(&redis->link, slice_of_text(redis->cursor), "SCAN ? COUNT %d", BATCH);
    arena_reset(&redis->arena);
    redis->cursor = page_begin(redis, redis_link_reply(&redis->link), &redis->elements);
    redis->keys = arena_new(&redis->arena, (size_t)redis->elements * sizeof *redis->keys);
    redis->scanned += (uint64_t)redis->elements;
    source->done += (uint64_t)redis->elements;
    while (redis->elements > 0) {
        struct slice name = element_take(redis);

        if (!source_has_prefix(name)) {
            source->filtered++;
            continue;
        }
        redis->keys[redis->count++].name = arena_copy(&redis->arena, name);
        redis_link_add(&redis->link, name, "TYPE ?");
        redis_link_add(&redis->link, name, "PTTL ?");
    }
    for (size_t i = 0; i < redis->count; i++)
        key_describe(source, &redis->keys[i]);
    finished_keys_drop(redis);
    keys_measure(redis);
}

static bool is_read_piecewise(const struct redis_source *redis, const struct pending_key *key)
{
    return key->type == TYPE_STRING && key->page_bytes > redis->budget;
}

// Requests the next page of as many keys as the budget allows. A larger key goes alone.
static void values_request(struct redis_source *redis)
{
    uint64_t bytes = 0;

    finished_keys_drop(redis);
    for (; redis->requested < redis->count; redis->requested++) {
        const struct pending_key *key = &redis->keys[redis->requested];

        bytes += key->page_bytes;
        if (redis->requested && bytes > redis->budget)
            break;
        if (key->type != TYPE_STRING)
            redis_link_add(&redis->link, key->name, "%cSCAN ? %s COUNT %" PRIu64,
                           key->type == TYPE_HASH  ? 'H'
                           : key->type == TYPE_SET ? 'S'
                                                   : 'Z',
                           key->cursor, key->page_count);
        else if (!is_read_piecewise(redis, key))
            redis_link_add(&redis->link, key->name, "GET ?");
    }
}

// ---- records ------------------------------------------------------------------------------------

// The value is appended next.
static void record_begin(struct source *source, const struct pending_key *key, struct slice field)
{
    static const enum group_kind kinds[] = {GROUP_TEXT, GROUP_HASH, GROUP_SET, GROUP_SORTED};
    struct record *out = &source->record;

    buffer_reset(&out->bytes, 1 << 20);
    buffer_add_format(&out->bytes, "$redis.%d", source->redis->database);
    out->key_at = out->bucket_size = out->bytes.size;
    out->key_size = key->name.size;
    buffer_add_slice(&out->bytes, key->name);
    out->kind = kinds[key->type];
    out->field_at = out->bytes.size;
    out->field_size = field.size;
    buffer_add_slice(&out->bytes, field);
    out->values[0] = (struct record_value){.at = out->bytes.size, .expires_ms = key->expires_ms};
    out->count = 1;
}

static struct slice value_append(struct record *record, struct slice bytes)
{
    buffer_add_slice(&record->bytes, bytes);
    record->values[0].size += bytes.size;
    return slice_of(record->bytes.data + record->values[0].at, record->values[0].size);
}

// A client may write between two pieces, so the string is read until two reads agree. The value
// goes into the record, and the returned token is an empty string, nil or an error.
static struct resp_token string_read_piecewise(struct source *source, const struct pending_key *key)
{
    struct redis_source *redis = source->redis;
    uint64_t previous = 0;

    for (int i = 0; i < PIECEWISE_READS_MAX; i++) {
        struct slice value = {0};
        struct resp_token piece;

        record_begin(source, key, value);
        do {
            redis_link_add(&redis->link, key->name, "GETRANGE ? %zu %" PRIu64, value.size,
                           value.size + redis->budget - 1);
            piece = redis_link_reply(&redis->link);
            if (piece.type != '$')
                return piece;
            value = value_append(&source->record, piece.text);
        } while (piece.text.size == redis->budget);
        if (hash_64(value) == previous)
            return (struct resp_token){.type = '$', .is_null = value.size == 0};
        previous = hash_64(value);
    }
    return (struct resp_token){.type = '-', .text = slice_of_text("a different value each time")};
}

static enum source_step key_refuse(struct source *source, const struct pending_key *key,
                                   struct slice error)
{
    struct buffer name = {0};

    text_add_shown(&name, key->name);
    buffer_add_u8(&name, 0);
    (void)snprintf(source->why, sizeof source->why, "$redis.%d %s: Redis answers: %.*s",
                   source->redis->database, (const char *)name.data, (int)error.size,
                   (const char *)error.data);
    buffer_done(&name);
    return SOURCE_BAD;
}

// Begins the reply for the next key. SOURCE_LATER: it has produced no record yet.
static enum source_step key_read(struct source *source)
{
    struct redis_source *redis = source->redis;
    struct pending_key *key = &redis->keys[redis->at++];
    struct resp_token first;
    struct slice value;

    key->cursor = NULL;
    record_begin(source, key, (struct slice){0});
    first = is_read_piecewise(redis, key) ? string_read_piecewise(source, key)
                                          : redis_link_reply(&redis->link);
    if (is_key_refused(source, key, first))
        return SOURCE_LATER;
    if (first.type == '-' && text_is_printable(first.text))
        return key_refuse(source, key, first.text);
    if (key->type != TYPE_STRING) {
        key->cursor = page_begin(redis, first, &redis->elements);
        key->was_found |= redis->elements > 0;
        redis->vanished += first.type == '*' && !key->cursor && !key->was_found;
        return SOURCE_LATER;
    }
    value = value_append(&source->record, redis_link_expect(&redis->link, first, '$').text);
    redis->sketches += value.size > 16 && memcmp(value.data, "HYLL", 4) == 0 && value.data[4] <= 1;
    redis->vanished += first.is_null;
    return first.is_null ? SOURCE_LATER : SOURCE_RECORD;
}

static enum source_step element_read(struct source *source)
{
    struct redis_source *redis = source->redis;
    const struct pending_key *key = &redis->keys[redis->at - 1];

    record_begin(source, key, element_take(redis));
    if (key->type != TYPE_SET)
        (void)value_append(&source->record, element_take(redis));
    return SOURCE_RECORD;
}

// ---- servers ------------------------------------------------------------------------------------

static void server_connect(struct source *source, const struct redis_master *master)
{
    struct redis_source *redis = source->redis;

    source->input.name = master->is_self ? redis->address : master->address;
    redis_link_connect(&redis->link, source->input.name, redis->user);
    redis->before = redis_survey(&redis->link);
}

static void server_begin(struct source *source)
{
    struct redis_source *redis = source->redis;
    uint64_t share;

    redis->master = redis->next_master;
    redis->next_master = redis->master->next;
    server_connect(source, redis->master);
    share = redis->before.free_bytes / BUDGET_SHARE;
    redis->budget = share < BUDGET_MIN ? BUDGET_MIN : share > BUDGET_MAX ? BUDGET_MAX : share;
    redis->scanned = 0;
    redis->beyond += redis->before.beyond;
    source->unsupported += redis->before.beyond;
}

static bool has_same_slots(struct redis_source *redis)
{
    const struct redis_master *now = redis_masters(&redis->link, &redis->arena);

    while (now && !now->is_self)
        now = now->next;
    return now && strcmp(now->slots, redis->master->slots) == 0 && !strchr(now->slots, '[');
}

static void server_end(struct source *source)
{
    struct redis_source *redis = source->redis;
    const struct redis_survey *before = &redis->before, after = redis_survey(&redis->link);

    if (after.evicted > before->evicted)
        source_report_loss(source, "Redis evicted %" PRIu64 " keys during the copy",
                           after.evicted - before->evicted);
    if (redis->scanned < before->permanent)
        source_report_loss(source,
                           "Redis had %" PRIu64 " keys without an expiry time, but the "
                           "copy found only %" PRIu64 " keys",
                           before->permanent, redis->scanned);
    if (after.is_stale && !before->is_stale)
        source_report_loss(source, "the replica lost its master during the copy");
    if (after.field_expiries)
        source_report_loss(source,
                           "%" PRIu64 " hashes have fields with their own expiry times, "
                           "which are not copied",
                           after.field_expiries);
    if (redis->master->slots && !has_same_slots(redis))
        source_report_loss(source, "slots were moving during the copy, so keys can be missing");
    if (load_options.dry_run)
        redis_usage_report(&redis->link, source->input.name);
    redis->master = NULL;
}

static void database_begin(struct redis_source *redis)
{
    redis->database = __builtin_ctz(redis->before.databases);
    redis->before.databases &= redis->before.databases - 1;
    redis->cursor = "0";
    (void)redis_link_call(&redis->link, arena_text(&redis->arena, "SELECT %d", redis->database),
                          '+');
}

enum source_step redis_source_take(struct source *source)
{
    struct redis_source *redis = source->redis;
    enum source_step step = SOURCE_LATER;

    while (step == SOURCE_LATER && !redis->link.failure[0]) {
        if (redis->elements > 0)
            step = element_read(source);
        else if (redis->at < redis->requested)
            step = key_read(source);
        else if (redis->count)
            values_request(redis);
        else if (redis->cursor)
            batch_read(source);
        else if (redis->master && redis->before.databases)
            database_begin(redis);
        else if (redis->master)
            server_end(source);
        else if (redis->next_master)
            server_begin(source);
        else
            step = SOURCE_ENDED;
    }
    if (!redis->link.failure[0])
        return step;
    (void)snprintf(source->why, sizeof source->why, "%s", redis->link.failure);
    source->err = ERR_CLOSED;
    return SOURCE_WRONG;
}

void redis_source_report(struct source *source)
{
    const struct redis_source *redis = source->redis;
    struct buffer list = {0};

    source->input.name = redis->address;
    for (int type = TYPE_ZSET; type < TYPES; type++) {
        if (redis->unsupported[type])
            buffer_add_format(&list, "%" PRIu64 " of type %s, ", redis->unsupported[type],
                              type_names[type]);
    }
    if (redis->beyond)
        buffer_add_format(&list, "%" PRIu64 " in databases above 15, ", redis->beyond);
    if (list.size)
        source_report_loss(source, "keys that quorate cannot store were not copied: %.*s",
                           (int)list.size - 2, (const char *)list.data);
    if (redis->sketches)
        source_report_loss(source,
                           "%" PRIu64 " strings are HyperLogLogs, and quorate has no "
                           "PFADD or PFCOUNT",
                           redis->sketches);
    if (redis->refused)
        source_report_loss(source, "%" PRIu64 " keys were not copied, because Redis refused them",
                           redis->refused);
    if (redis->vanished)
        complain("%s: %" PRIu64 " keys expired or were deleted before they could be read",
                 redis->address, redis->vanished);
    buffer_done(&list);
}

// ---- checking the source ------------------------------------------------------------------------

// Lists the masters that can be read, and reports the others.
static void cluster_check(struct source *source)
{
    struct redis_source *redis = source->redis;
    struct redis_master *master = redis_masters(&redis->link, &redis->lasting);
    uint32_t slots = 0;

    if (redis->link.failure[0]) {
        source_report_loss(source, "cannot list the other masters of this Redis Cluster: %s",
                           redis->link.failure);
        return;
    }
    redis->next_master = NULL;
    source->total = 0;
    for (struct redis_master *next; master; master = next) {
        next = master->next;
        slots += master->slot_count;
        server_connect(source, master);
        source->total += redis->before.keys;
        master->next = redis->next_master;
        if (redis->link.failure[0])
            source_report_loss(source, "this master of the Redis Cluster cannot be read: %s",
                               redis->link.failure);
        else
            redis->next_master = master;
    }
    source->input.name = redis->address;
    if (slots < SLOTS)
        source_report_loss(source, "%u slots of the Redis Cluster have no master", SLOTS - slots);
}

int redis_source_open(struct source *source, const char *address)
{
    struct redis_source *redis = memory_new(sizeof *redis);
    const char *at = strrchr(address, '@');
    char host[256];
    uint16_t port;

    source->redis = redis;
    redis->address = at ? at + 1 : address;
    redis->user = slice_of(address, at ? (size_t)(at - address) : 0);
    if (memchr(address, ':', redis->user.size) ||
        text_read_address(redis->address, 6379, host, &port)) {
        complain("--from-redis: give HOST:PORT or USER@HOST:PORT, and the password in "
                 "REDISCLI_AUTH");
        return ERR_INVALID;
    }
    redis->next_master = arena_new(&redis->lasting, sizeof *redis->next_master);
    redis->next_master->is_self = true;
    server_connect(source, redis->next_master);
    if (redis->link.failure[0]) {
        complain("%s: %s%s", redis->address, redis->link.failure,
                 strstr(redis->link.failure, "NOAUTH") ? " Set REDISCLI_AUTH to the password."
                                                       : "");
        return ERR_CONNECT;
    }
    source->total = redis->before.keys;
    if (redis->before.is_cluster)
        cluster_check(source);
    else if (redis->before.is_stale)
        source_report_loss(source, "this replica is not synchronized with its master");
    redis_link_done(&redis->link);
    if (!source->is_incomplete || load_options.partial)
        return 0;
    complain("%s: nothing was written", redis->address);
    return ERR_INVALID;
}

void redis_source_close(struct source *source)
{
    struct redis_source *redis = source->redis;

    if (!redis)
        return;
    redis_link_done(&redis->link);
    arena_done(&redis->arena);
    arena_done(&redis->lasting);
    free(redis);
}
