// SPDX-License-Identifier: Apache-2.0
#include "client/cli/transfer/cli_writer.h"

#include "base/check.h"
#include "base/err.h"
#include "client/cli/cli_options.h"
#include "client/cli/transfer/cli_committed.h"
#include "client/cli/transfer/cli_import.h"
#include "client/lib/api.h"
#include "client/lib/machine/retry.h"
#include "client/lib/machine/types.h"
#include "node/data/hash.h"

#include <stdlib.h>

enum {
    CLOCKS_APART_MS = 2000, // an expiry is set by the node's clock and read by ours
    CONFLICTS_MAX = 100,    // of one refresh
    DOUBTFUL_BYTES_MAX = 64 << 20
};

// A record under way.
struct delivery {
    struct writer *writer;
    struct delivery *next;  // of those to be tried again
    struct delivery *after; // the next record of the same key
    uint64_t hash;          // of the key
    uint64_t line;
    uint64_t failing_us; // since when; 0: not so
    uint32_t timeouts, conflicts;
    bool is_merged;                  // its siblings exceed the limits of ordinary puts
    uint64_t default_ttl_ms;         // with is_merged: for values without an expiry
    bool is_unknown;                 // the last put may have taken effect
    bool was_unknown;                // an earlier one
    bool is_blind;                   // nothing is read before the put
    bool is_forced;                  // see struct writer
    bool is_new;                     // the same
    bool only_compares, is_follower; // the same
    uint64_t refreshes_before_ms;    // the same
    uint64_t *outcome;               // the counter of a record whose refresh has been attempted
    // what was there when it was read first
    bool has_read;
    struct buffer context;
    struct buffer dots;
    // what is written: `at` counts the values that are
    struct quorate_key key;
    enum group_kind kind;
    struct quorate_bytes field;
    uint32_t at, count;
    size_t size;
    uint8_t *bytes;
    struct record_value values[];
};

static uint64_t now_us(void)
{
    return uv_hrtime() / 1000;
}

static struct quorate_bytes value_of(const struct delivery *delivery, uint32_t index)
{
    const struct record_value *value = &delivery->values[index];

    return quorate_bytes(delivery->bytes + value->at, value->size);
}

static void ask(struct delivery *delivery, struct ask ask,
                void (*answered)(void *data, const struct quorate_result *result))
{
    if (delivery->kind != GROUP_TEXT)
        ask = ask_field(delivery->kind, delivery->field, ask);
    ask.request.timeout_ms =
        cli_transfer_timeout(ask.request.timeout_ms, delivery->size, delivery->timeouts);
    (void)ask_start(delivery->writer->client, ask, quorate_done(answered, delivery));
}

uint64_t writer_handled(const struct writer *writer)
{
    const struct writer_counts *counts = &writer->counts;

    return counts->written + counts->skipped + counts->kept + counts->would_create +
           counts->would_replace;
}

// ---- the end of a record ------------------------------------------------------------------------

static void delivery_start(struct delivery *delivery);

static void delivery_free(struct delivery *delivery)
{
    buffer_done(&delivery->context);
    buffer_done(&delivery->dots);
    free(delivery->bytes);
    free(delivery);
}

static void delivery_end(struct delivery *delivery)
{
    struct writer *writer = delivery->writer;
    struct delivery *after = delivery->after;

    if (!after)
        (void)table_remove(&writer->by_key, delivery->hash);
    writer->count--;
    writer->bytes -= delivery->size;
    if (delivery->was_unknown && delivery->count == 1 && !delivery->is_blind &&
        writer->doubtful_bytes < DOUBTFUL_BYTES_MAX) {
        delivery->next = writer->doubtful;
        writer->doubtful = delivery;
        writer->doubtful_bytes += delivery->size;
    } else {
        delivery_free(delivery);
    }
    if (after)
        delivery_start(after);
}

static void succeeded(struct delivery *delivery)
{
    struct writer *writer = delivery->writer;

    writer->trouble_us = writer->pauses = 0;
    delivery->failing_us = 0;
}

static void delivery_skip(struct delivery *delivery, uint64_t *count, uint32_t amount)
{
    succeeded(delivery);
    *count += amount;
    delivery_end(delivery);
}

// ---- trying again -------------------------------------------------------------------------------

static void delivery_go_on(struct delivery *delivery);

static void on_pause_over(uv_timer_t *pause)
{
    struct writer *writer = pause->data;
    struct delivery *delivery = writer->again;

    writer->again = NULL;
    writer->crowded = false;
    while (delivery) {
        struct delivery *next = delivery->next;

        delivery_go_on(delivery);
        delivery = next;
    }
    uv_stop(pause->loop); // an overdue timer runs before the poll, which must not block afterwards
}

// A reason that another node, or the same a little later, may not have.
static bool may_pass(int err)
{
    static const int passing[] = {ERR_OVERLOADED, ERR_UNAVAILABLE, ERR_TIMEOUT,
                                  ERR_CONNECT,    ERR_CLOSED,      ERR_NOT_SERVING,
                                  ERR_SHUTDOWN,   ERR_AGAIN,       ERR_STALE};

    for (size_t i = 0; i < sizeof passing / sizeof passing[0]; i++) {
        if (err == passing[i])
            return true;
    }
    return false;
}

// A cluster that has no room but takes some records takes the others too, in time.
static bool has_patience(const struct delivery *delivery, int err)
{
    const struct writer *writer = delivery->writer;
    uint64_t since_us = err == ERR_OVERLOADED ? writer->trouble_us : delivery->failing_us;
    bool has_answered = writer_handled(writer) > 0;

    if (writer->stop || !may_pass(err) || (err == ERR_CONNECT && !has_answered))
        return false;
    return writer->last_us - since_us < WRITER_PATIENCE_MS * UINT64_C(1000);
}

static void delivery_failed(struct delivery *delivery, const struct quorate_result *result)
{
    struct writer *writer = delivery->writer;

    delivery->timeouts += result->err == ERR_TIMEOUT;
    if (!writer->trouble_us)
        writer->trouble_us = writer->last_us;
    if (!delivery->failing_us)
        delivery->failing_us = writer->last_us;
    if (!has_patience(delivery, result->err)) {
        writer->counts.failed++;
        writer->counts.unknown += delivery->is_unknown;
        writer->failed(writer->data, delivery->line, delivery->key, result);
        delivery_end(delivery);
        return;
    }
    if (result->err == ERR_OVERLOADED)
        writer->crowded = true;
    else if (!writer->has_waited)
        writer->waits(writer->data, result);
    writer->has_waited |= result->err != ERR_OVERLOADED;
    if (!writer->again)
        uv_timer_start(&writer->pause, on_pause_over,
                       retry_pause_ms(++writer->pauses, &writer->rng), 0);
    delivery->next = writer->again;
    writer->again = delivery;
}

// ---- writing ------------------------------------------------------------------------------------

static void delivery_put(struct delivery *delivery);

// The next record of the key knows what this one has left there.
static void context_pass_on(struct delivery *delivery, const struct quorate_result *result)
{
    struct delivery *after = delivery->after;

    if (!after || after->is_blind || delivery->writer->if_absent || delivery->was_unknown ||
        delivery->count > 1 || delivery->is_follower || after->is_follower)
        return;
    buffer_add(&after->context, result->context.data, result->context.size);
    after->has_read = true;
}

// A condition also protects a value that is written between the read and the put. Siblings and
// typed records cannot have one.
static bool is_conditional(const struct delivery *delivery)
{
    return delivery->writer->if_absent && delivery->count == 1 && !delivery->is_new &&
           !bucket_is_typed(slice_of_bytes(delivery->key.bucket));
}

// A Redis key of another type is not absent.
static bool is_kept_type(const struct delivery *delivery, const struct quorate_result *result)
{
    return result->err == ERR_KIND && delivery->writer->if_absent &&
           bucket_is_redis(slice_of_bytes(delivery->key.bucket));
}

static void occupied_report(const struct delivery *delivery, const struct quorate_item *stored,
                            const struct quorate_value *current)
{
    struct writer_entry saved = {delivery->key, delivery->kind, slice_of_bytes(delivery->field),
                                 slice_of_bytes(value_of(delivery, 0))};

    if (delivery->writer->occupied)
        delivery->writer->occupied(delivery->writer->data, &saved, stored, current);
}

static void properties_answered(void *data, const struct quorate_result *result)
{
    struct delivery *delivery = data;
    uint64_t ttl_ms = delivery->writer->put.ttl_ms;

    if (result->err) {
        delivery_failed(delivery, result);
        return;
    }
    delivery->is_merged = true;
    delivery->default_ttl_ms = ttl_ms ? ttl_ms : result->bucket->ttl_ms;
    delivery_put(delivery);
}

// Concurrent writes can leave more siblings than puts may add. A node accepts them as in a restore,
// with exact expiry times, so the writer has to apply the bucket's TTL itself.
static bool merged_retry(struct delivery *delivery)
{
    const struct writer *writer = delivery->writer;

    if (delivery->count == 1 || delivery->is_merged || writer->keeps_expiry || writer->blind)
        return false;
    (void)ask_start(writer->client, ask_bucket_show(delivery->key.bucket),
                    quorate_done(properties_answered, delivery));
    return true;
}

// A causal context replaces a key's earlier records, but a blind overwrite must also replace what
// other clients have written meanwhile.
static void overwrite_checked(void *data, const struct quorate_result *result)
{
    struct delivery *delivery = data;

    if (!result->err && result->value_count > 1) {
        delivery->is_blind = true;
        delivery->is_unknown = true; // a failure must not claim that nothing was written
        delivery->context.size = 0;
        delivery->at = 0;
        delivery->writer->counts.written--;
    }
    delivery_put(delivery);
}

static void put_answered(void *data, const struct quorate_result *result)
{
    struct delivery *delivery = data;
    struct writer *writer = delivery->writer;

    writer->last_us = now_us();
    if (is_kept_type(delivery, result))
        occupied_report(delivery, &(struct quorate_item){0}, NULL);
    if ((result->err == ERR_PRECONDITION && result->found && is_conditional(delivery)) ||
        is_kept_type(delivery, result)) {
        delivery_skip(delivery, &writer->counts.kept, 1);
        return;
    }
    if (result->err == ERR_SIBLINGS && merged_retry(delivery))
        return;
    if (result->err) {
        delivery->is_unknown |= result->unknown;
        delivery_failed(delivery, result);
        return;
    }
    succeeded(delivery);
    delivery->was_unknown |= delivery->is_unknown;
    delivery->is_unknown = false;
    writer->counts.written++;
    histogram_add(&writer->latency_us, result->elapsed_us);
    if (delivery->at + 1 == delivery->count)
        context_pass_on(delivery, result);
    delivery->at++;
    if (writer->blind && !delivery->is_blind && delivery->count == 1 && !delivery->after)
        ask(delivery, ask_get(delivery->key, &writer->get), overwrite_checked);
    else
        delivery_put(delivery);
}

// Puts the next value, or ends.
static void delivery_put(struct delivery *delivery)
{
    struct writer *writer = delivery->writer;
    struct quorate_put_options options = writer->put;
    uint64_t now_ms = cli_wall_ms();
    bool is_exact = writer->keeps_expiry || delivery->is_merged;
    uint64_t expires_ms;
    struct ask put;

    while (delivery->at < delivery->count && delivery->values[delivery->at].expires_ms &&
           delivery->values[delivery->at].expires_ms <= now_ms) {
        writer->counts.expired++;
        delivery->at++;
    }
    if (delivery->at == delivery->count) {
        delivery_end(delivery);
        return;
    }
    if (writer->import) {
        import_put(writer->import, value_of(delivery, 0), quorate_done(put_answered, delivery));
        return;
    }
    expires_ms = delivery->values[delivery->at].expires_ms;
    if (expires_ms > now_ms + TTL_MS_MAX) // the front ends shorten such a time in the same way
        expires_ms = now_ms + TTL_MS_MAX;
    if (!expires_ms && delivery->default_ttl_ms)
        expires_ms = now_ms + delivery->default_ttl_ms;
    if (!expires_ms && options.ttl_ms && delivery->kind != GROUP_TEXT)
        expires_ms = now_ms + options.ttl_ms;
    if (delivery->count > 1)
        options.blind = QUORATE_BLIND_SIBLINGS;
    // A TTL would end later by the put's delay. But an exact time raises the limit on siblings.
    is_exact |= expires_ms && !writer->sends_ttl &&
                !(writer->blind && options.blind == QUORATE_BLIND_SIBLINGS);
    is_exact |= expires_ms && delivery->kind != GROUP_TEXT; // nodes refuse an entry's TTL
    if (expires_ms)
        options.ttl_ms = is_exact ? 0 : expires_ms - now_ms;
    options.context = quorate_bytes(delivery->context.data, delivery->context.size);
    put = ask_put(delivery->key, value_of(delivery, delivery->at), &options);
    if (is_exact) {
        put.request.set = PUT_SET_EXPIRES;
        put.request.write.expires_ms = expires_ms;
    }
    ask(delivery, is_conditional(delivery) ? ask_if(CONDITION_ABSENT, put) : put, put_answered);
}

// ---- refreshing ---------------------------------------------------------------------------------
//
// A compare-and-set stores the same value as a new version, which a delete in flight cannot remove.

static void delivery_count(struct delivery *delivery, uint64_t *outcome)
{
    delivery_skip(delivery, outcome,
                  outcome == &delivery->writer->counts.kept ? 1 : delivery->count);
}

static void refresh_answered(void *data, const struct quorate_result *result)
{
    struct delivery *delivery = data;

    delivery->writer->last_us = now_us();
    if (!result->err)
        delivery_count(delivery, delivery->outcome);
    else if (result->err == ERR_PRECONDITION && ++delivery->conflicts < CONFLICTS_MAX)
        delivery_go_on(delivery);
    else
        delivery_failed(delivery, result);
}

// The sibling that a table shows, or NULL.
static const struct quorate_value *newest_of(const struct quorate_result *result)
{
    const struct quorate_value *newest = NULL;

    for (size_t i = 0; i < result->value_count; i++) {
        if (!newest || result->values[i].stamp >= newest->stamp)
            newest = &result->values[i];
    }
    return newest;
}

// Ends a record whose key keeps the value that was read. A marked item belongs to its transaction.
static void delivery_leave(struct delivery *delivery, const struct quorate_result *result,
                           uint64_t *outcome)
{
    const struct writer *writer = delivery->writer;
    const struct quorate_value *value = newest_of(result);
    uint64_t now_ms = cli_wall_ms();
    struct quorate_item item = {delivery->key, result->values, result->value_count,
                                result->context};
    struct quorate_put_options options = {.context = result->context,
                                          .timeout_ms = writer->put.timeout_ms};
    struct ask put;

    if (!value || !delivery->refreshes_before_ms || writer->would_write ||
        value->stamp_ms >= delivery->refreshes_before_ms + CLOCKS_APART_MS ||
        (value->expires_ms && value->expires_ms <= now_ms) || committed_is_needed(&item)) {
        delivery_count(delivery, outcome);
        return;
    }
    put = ask_put(delivery->key, value->value, &options);
    if (value->expires_ms || writer->keeps_expiry) {
        put.request.set = PUT_SET_EXPIRES;
        put.request.write.expires_ms = value->expires_ms;
    }
    delivery->outcome = outcome;
    ask(delivery, ask_if(CONDITION_UNCHANGED, put), refresh_answered);
}

// ---- reading ------------------------------------------------------------------------------------

// True when nothing would change for a reader. A time to live begins anew with each load.
static bool is_same(const struct delivery *delivery, uint32_t index,
                    const struct quorate_value *value)
{
    uint64_t expires_ms = delivery->values[index].expires_ms;
    uint64_t apart_ms = expires_ms > value->expires_ms ? expires_ms - value->expires_ms
                                                       : value->expires_ms - expires_ms;

    if (delivery->writer->put.ttl_ms && !expires_ms)
        return false;
    if (expires_ms > TTL_MS_MAX && value->expires_ms > TTL_MS_MAX)
        apart_ms = 0;
    return apart_ms <= (expires_ms && value->expires_ms ? CLOCKS_APART_MS : 0) &&
           bytes_equal(value_of(delivery, index), value->value);
}

// The key has the record's values and no others.
static bool is_there(const struct delivery *delivery, const struct quorate_result *result)
{
    bool taken[RECORD_VALUES_MAX] = {0};

    // A table shows only the newest sibling. Its index check can add an entry beside a loaded one.
    if (delivery->count == 1 && result->value_count &&
        bucket_is_table(slice_of_bytes(delivery->key.bucket)))
        return is_same(delivery, 0, newest_of(result));
    if (result->value_count != delivery->count)
        return false;
    for (uint32_t i = 0; i < delivery->count; i++) {
        uint32_t at = 0;

        while (at < delivery->count && (taken[at] || !is_same(delivery, i, &result->values[at])))
            at++;
        if (at == delivery->count)
            return false;
        taken[at] = true;
    }
    return true;
}

static bool was_there(const struct delivery *delivery, const struct quorate_dot *dot)
{
    for (size_t at = 0; at < delivery->dots.size; at += sizeof *dot) {
        if (memcmp(delivery->dots.data + at, dot, sizeof *dot) == 0)
            return true;
    }
    return false;
}

// The put whose answer was lost took effect: its value is there, and was not before.
static bool has_taken_effect(const struct delivery *delivery, const struct quorate_result *result)
{
    for (size_t i = 0; i < result->value_count; i++) {
        if (bytes_equal(value_of(delivery, delivery->at), result->values[i].value) &&
            !was_there(delivery, &result->values[i].dot))
            return true;
    }
    return false;
}

static void get_answered(void *data, const struct quorate_result *result)
{
    struct delivery *delivery = data;
    struct writer *writer = delivery->writer;

    writer->last_us = now_us();
    if (is_kept_type(delivery, result)) {
        occupied_report(delivery, &(struct quorate_item){0}, NULL);
        delivery_skip(delivery, &writer->counts.kept, 1);
        return;
    }
    if (result->err && result->err != ERR_OVERLOADED && writer->blind && !delivery->is_blind) {
        delivery->is_blind = true; // a blind load needs no quorum or permission to read
        delivery_put(delivery);
        return;
    }
    if (result->err) {
        delivery_failed(delivery, result);
        return;
    }
    if (delivery->is_unknown) {
        if (has_taken_effect(delivery, result)) {
            writer->counts.written++;
            delivery->at++;
        }
        delivery->was_unknown = true;
        delivery->is_unknown = false;
    } else if (!delivery->is_forced && is_there(delivery, result)) {
        delivery_leave(delivery, result, &writer->counts.skipped);
        return;
    } else if (delivery->only_compares ||
               (!delivery->is_forced && writer->if_absent && result->found)) {
        if (!result->found)
            writer->omitted(writer->data, delivery->key);
        delivery_leave(delivery, result, &writer->counts.kept);
        return;
    } else if (writer->would_write) {
        writer->would_write(writer->data, delivery->key, result->found);
        delivery_skip(delivery,
                      result->found ? &writer->counts.would_replace : &writer->counts.would_create,
                      1);
        return;
    } else {
        delivery->has_read = true;
        writer->counts.replaced += result->found && !writer->blind;
        buffer_add(&delivery->context, result->context.data, result->context.size);
        for (size_t i = 0; i < result->value_count; i++)
            buffer_add(&delivery->dots, &result->values[i].dot, sizeof result->values[i].dot);
    }
    delivery_put(delivery);
}

// Continues with the result that a plain get would have had.
static void versions_answered(void *data, const struct quorate_result *result)
{
    struct quorate_item stored = {.values = result->values, .value_count = result->value_count};
    struct quorate_result shown = *result;
    struct quorate_value current;
    struct arena arena = {0};

    shown.found =
        !result->err && stored.value_count && types_show_values(&stored, &arena, &current);
    shown.values = &current;
    shown.value_count = shown.found;
    if (shown.found)
        occupied_report(data, &stored, &current);
    get_answered(data, result->err ? result : &shown);
    arena_done(&arena);
}

// Reads a Redis record as it is stored, with the base value and the increments of a counter apart.
static void versions_ask(struct delivery *delivery)
{
    struct ask get = ask_get(delivery->key, &delivery->writer->get);
    struct buffer key = {0};

    get = ask_field(delivery->kind, delivery->field, get);
    types_encode(&get, &key);
    get.is_record = true;
    ask(delivery, get, versions_answered);
    buffer_done(&key);
}

static void delivery_go_on(struct delivery *delivery)
{
    struct writer *writer = delivery->writer;
    bool overwrites = delivery->is_blind && writer->put.blind == QUORATE_BLIND_OVERWRITE;

    if (delivery->is_unknown ? overwrites : delivery->is_blind || delivery->has_read)
        delivery_put(delivery);
    else if (delivery->outcome)
        ask(delivery, ask_get_latest(NULL, delivery->key, NULL), get_answered);
    else if (writer->occupied && bucket_is_redis(slice_of_bytes(delivery->key.bucket)))
        versions_ask(delivery);
    else
        ask(delivery, ask_get(delivery->key, &writer->get), get_answered);
}

static void delivery_start(struct delivery *delivery)
{
    uint64_t now_ms = cli_wall_ms();
    uint32_t expired = 0;

    while (expired < delivery->count && delivery->values[expired].expires_ms &&
           delivery->values[expired].expires_ms <= now_ms)
        expired++;
    if (expired == delivery->count)
        delivery_put(delivery); // which only counts them
    else
        delivery_go_on(delivery);
}

// ---- writes whose answers were lost -------------------------------------------------------------
//
// One that seemed to have had no effect may come to light later, from the disk of a node that was
// away: its value then stands beside the one that was written after it.

static void settle_ended(struct delivery *delivery)
{
    delivery->writer->count--;
    delivery_free(delivery);
}

static void settle_put_answered(void *data, const struct quorate_result *result)
{
    (void)result; // at worst all is as it was
    settle_ended(data);
}

// The same value several times and nothing else: others may have written what differs.
static const struct quorate_value *doubled(const struct delivery *delivery,
                                           const struct quorate_result *result)
{
    for (size_t i = 0; i < result->value_count; i++) {
        if (!bytes_equal(result->values[i].value, value_of(delivery, 0)))
            return NULL;
    }
    return result->value_count > 1 ? &result->values[0] : NULL;
}

static void settle_get_answered(void *data, const struct quorate_result *result)
{
    struct delivery *delivery = data;
    struct quorate_put_options options = delivery->writer->put;
    const struct quorate_value *value = result->err ? NULL : doubled(delivery, result);
    uint64_t now_ms = cli_wall_ms();
    struct ask put;

    if (!value || (value->expires_ms && value->expires_ms <= now_ms)) {
        settle_ended(delivery);
        return;
    }
    options.context = result->context;
    options.ttl_ms = 0;
    put = ask_put(delivery->key, value->value, &options);
    put.request.set = PUT_SET_EXPIRES;
    put.request.write.expires_ms = value->expires_ms;
    ask(delivery, put, settle_put_answered);
}

void writer_settle(struct writer *writer)
{
    struct quorate_get_options options = writer->get;

    options.r = QUORATE_LEVEL_ALL;
    while (writer->doubtful) {
        struct delivery *delivery = writer->doubtful;

        writer->doubtful = delivery->next;
        writer->count++;
        ask(delivery, ask_get(delivery->key, &options), settle_get_answered);
    }
}

// ---- records ------------------------------------------------------------------------------------

static uint64_t key_hash_of(const struct delivery *delivery)
{
    uint64_t bucket = hash_64(slice_of_bytes(delivery->key.bucket));
    uint64_t key = hash_64(slice_of_bytes(delivery->key.key));

    if (delivery->kind != GROUP_TEXT)
        key = key * 31 + hash_64(slice_of_bytes(delivery->field)) + delivery->kind;
    return bucket * 31 + key;
}

static struct delivery *delivery_new(struct writer *writer, const struct record *record)
{
    size_t values_size = record->count * sizeof record->values[0];
    struct delivery *delivery = memory_new(sizeof *delivery + values_size);

    delivery->writer = writer;
    delivery->size = record->bytes.size;
    delivery->bytes = memory_grow(NULL, delivery->size);
    (void)memcpy(delivery->bytes, record->bytes.data, delivery->size);
    (void)memcpy(delivery->values, record->values, values_size);
    delivery->count = record->count;
    delivery->key.bucket = writer->bucket ? quorate_text(writer->bucket)
                                          : quorate_bytes(delivery->bytes, record->bucket_size);
    delivery->key.key = quorate_bytes(delivery->bytes + record->key_at, record->key_size);
    delivery->kind = record->kind;
    delivery->field = quorate_bytes(delivery->bytes + record->field_at, record->field_size);
    delivery->hash = writer->follows ? writer->last_hash : key_hash_of(delivery);
    writer->last_hash = delivery->hash;
    return delivery;
}

// A blind overwrite can reach a coordinator that lacks an earlier record of the key, so a repeated
// key needs a causal context. The writer keeps fingerprints of about a million recent keys.
// At W=1, a read could miss the earlier record too.
static bool repeats_overwrite(struct writer *writer, uint64_t hash)
{
    enum { SETS = 1 << 19, WAYS = 8 };
    uint32_t fingerprint = (uint32_t)(hash >> 32) | 1, *set;
    int way = 0;
    bool is_found;

    if (!writer->blind || writer->put.blind != QUORATE_BLIND_OVERWRITE || writer->import ||
        writer->follows || writer->put.w == 1 || writer->put.w == QUORATE_LEVEL_ONE)
        return false;
    if (!writer->recent_keys)
        writer->recent_keys = memory_new(sizeof *set * SETS * WAYS);
    set = writer->recent_keys + hash % SETS * WAYS;
    while (way < WAYS - 1 && set[way] != fingerprint)
        way++;
    is_found = set[way] == fingerprint;
    memmove(set + 1, set, (size_t)way * sizeof *set);
    set[0] = fingerprint;
    return is_found;
}

void writer_add(struct writer *writer, const struct record *record, uint64_t line)
{
    struct delivery *delivery = delivery_new(writer, record);
    struct delivery *before = table_find(&writer->by_key, delivery->hash);
    bool is_repeated = repeats_overwrite(writer, delivery->hash);

    delivery->line = line;
    delivery->is_blind = writer->blind && !is_repeated;
    delivery->is_forced = writer->forces || is_repeated;
    delivery->refreshes_before_ms = writer->refreshes_before_ms;
    delivery->only_compares = writer->compares;
    delivery->is_follower = writer->follows;
    delivery->has_read = delivery->is_new = writer->is_new;
    writer->count++;
    writer->bytes += delivery->size;
    table_set(&writer->by_key, delivery->hash, delivery);
    if (before)
        before->after = delivery;
    else
        delivery_start(delivery);
}

void writer_init(struct writer *writer, uv_loop_t *loop)
{
    check(uv_timer_init(loop, &writer->pause) == 0);
    writer->pause.data = writer;
    rng_init(&writer->rng, uv_hrtime());
    writer->last_us = now_us();
}

void writer_done(struct writer *writer)
{
    check(writer->count == 0);
    uv_close((uv_handle_t *)&writer->pause, NULL);
    table_done(&writer->by_key);
    free(writer->recent_keys);
}
