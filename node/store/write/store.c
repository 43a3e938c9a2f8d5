// SPDX-License-Identifier: Apache-2.0
// Reading and applying. An apply reads, appends one record to the log, and changes clock, dot log,
// counts and memtable, in this order: the append is the last step that can fail.
#include "base/check.h"
#include "base/err.h"
#include "base/expect.h"
#include "node/data/counter.h"
#include "node/store/feed/feed_log.h"
#include "node/store/read/absence.h"
#include "node/store/read/dictionaries.h"
#include "node/store/read/lookup.h"
#include "node/store/read/recount.h"
#include "node/store/write/change.h"
#include "node/store/write/defer.h"

// ---------------------------------------------------------------- reading

int store_read_trimmed(struct store *store, const struct key *key, struct arena *arena,
                       struct store_view *out)
{
    const struct replica *replica = &store->replicas[key_shard(key, store->shards)];
    struct store_item item;
    struct lookup found;
    int err;

    check(key->shard < store->shards);
    err = object_of_key(store, key, &found, arena, &item);
    if (err)
        return err;
    *out = (struct store_view){item.object, found.position};
    if (replica->fill_count && replica_join_passed(replica, item.tree_key, &out->object.rest))
        object_trim(&out->object, &replica->clock);
    return 0;
}

int store_read(struct store *store, const struct key *key, struct arena *arena,
               struct store_view *out)
{
    int err = store_read_trimmed(store, key, arena, out);

    if (!err && out->object.rest.count)
        object_strip(&out->object, &store->replicas[key_shard(key, store->shards)].clock);
    return err;
}

void store_expect(const struct store *store, const struct key *keys, size_t count)
{
    enum { EXPECT_RUNS = 4 }; // of a shard's clock
    uint8_t tree_keys[STORE_EXPECT_MAX][TREE_KEY_SIZE];
    size_t left;

    check(count <= STORE_EXPECT_MAX);
    for (size_t i = 0; i < count; i++) {
        key_tree(&keys[i], tree_keys[i]);
        expect_bytes(&store->replicas[keys[i].shard], sizeof(struct replica));
    }
    left = memtable_expect(store->active, tree_keys, count);
    if (store->frozen)
        left = memtable_expect(store->frozen, tree_keys, left);
    for (size_t i = 0; i < count; i++) {
        expect_bytes(store->replicas[keys[i].shard].clock.runs, EXPECT_RUNS * sizeof(struct run));
        dot_log_expect(&store->dot_log, keys[i].shard);
    }
    while (left && absence_is_known(store, tree_keys[left - 1]))
        left -= 1;
    store->tree->calls->expect(store->tree, tree_keys, left);
}

// ---------------------------------------------------------------- applying

uint64_t store_dots_room(const struct store *store)
{
    uint64_t kept = 0;

    for (uint32_t shard = 0; shard < store->shards; shard++) {
        if (replica_keeps_dots(&store->replicas[shard]))
            kept += store->replicas[shard].dots;
    }
    return kept < store->dot_log.count_max ? store->dot_log.count_max - kept : 0;
}

uint64_t store_dots_max(const struct store *store)
{
    return store->dot_log.count_max;
}

static bool dots_fit(const struct store *store, const struct change *change, uint64_t new)
{
    return !replica_keeps_dots(change->replica) ||
           store->dot_log.count + new <= store->dot_log.count_max || new <= store_dots_room(store);
}

// A put stands for its one version. Deletes carry none; repairs stand for no dots of their own and
// items of a sync for several or for older ones.
static enum log_use delta_use(const struct delta *delta)
{
    return delta_is_single(delta) && !delta_deletes(delta) ? LOG_USE_PUT : LOG_USE_RESERVE;
}

// What must hold before a delta may be written.
static int apply_admit(const struct store *store, const struct change *change,
                       const struct delta *delta, enum log_use use)
{
    uint64_t dots = clock_size(&change->dots);
    int err;

    if (clock_folded(&change->dots))
        return ERR_INVALID;
    if (dots > DELTA_DOTS_MAX || context_too_large(store, change, &delta->context))
        return ERR_TOO_LARGE;
    if (!dots_fit(store, change, dots))
        return ERR_OVERLOADED;
    if (use == LOG_USE_PUT)
        return room_admit_put(store, change->key.bucket);
    err = delta_deletes(delta) ? 0 : room_refusal(store); // also what comes from other owners
    return err ? err : store_admit(store, LOG_USE_RESERVE);
}

// A log that cannot have another segment lives on those that checkpoints give back: there puts may
// use the last one too, since they are taken only when the next checkpoint has room.
static enum log_use append_use(const struct store *store, enum log_use use)
{
    return store->log.full ? LOG_USE_RESERVE : use;
}

static void apply_logged(struct store *store, struct change *change, const struct log_apply *apply)
{
    const struct key *key = apply->key;
    const struct delta *delta = apply->delta;
    uint64_t position = apply->position;

    if (store->settings.watch)
        store->settings.watch(store->settings.watch_data, key, delta);
    change_apply(store, change, delta, position);
    if (delta->count)
        room_count(&store->room, key->bucket, key->key.size + delta->versions[0].value.size);
    check(position > store->covered && position <= log_end(&store->log));
}

int store_apply(struct store *store, const struct key *key, const struct delta *delta,
                struct arena *arena, uint64_t *out_position)
{
    struct log_apply apply = {.key = key, .delta = delta};
    struct change change;
    enum log_use use = delta_use(delta);
    int err = !key_is_named(key) && delta->count ? ERR_INVALID : 0;

    if (!err)
        err = change_begin(store, key, arena, &change);
    if (err)
        return err;
    if (!delta_is_single(delta))
        apply.delta = delta = defer_carried(store, &change.replica->clock, delta, 0, arena);
    change_new_dots(&change, delta);
    if (change_is_nothing(&change, delta)) {
        *out_position = change.old_position;
        return 0;
    }
    err = apply_admit(store, &change, delta, use);
    if (err)
        return err;
    err = log_append_all(&store->log, &apply, 1, append_use(store, use));
    if (err)
        return room_append_refusal(store, err);
    apply_logged(store, &change, &apply);
    *out_position = apply.position;
    return 0;
}

// The records of a commit that are new to this replica.
struct admitted {
    struct log_apply *records;
    struct change *changes;
    uint32_t count;
    uint64_t dots;
    enum log_use use;
};

static int commit_admit(struct store *store, const struct store_write *write, struct arena *arena,
                        struct admitted *admitted)
{
    const struct delta *delta = &write->delta;
    enum log_use use = delta_use(delta);
    struct change *change = &admitted->changes[admitted->count];
    int err = change_begin(store, &write->key, arena, change);

    if (err)
        return err;
    if (!delta_is_single(delta))
        delta = defer_carried(store, &change->replica->clock, delta, admitted->count, arena);
    change_new_dots(change, delta);
    if (change_is_nothing(change, delta))
        return 0;
    admitted->records[admitted->count++] = (struct log_apply){.key = &write->key, .delta = delta};
    admitted->dots += clock_size(&change->dots);
    if (use == LOG_USE_PUT)
        admitted->use = use;
    err = apply_admit(store, change, delta, use);
    return err || dots_fit(store, change, admitted->dots) ? err : ERR_OVERLOADED;
}

// If the record has become unreadable since its admission, it is left to repair, as in a replay.
static void commit_apply(struct store *store, const struct log_apply *record, struct change *change,
                         bool is_untouched)
{
    if (!change_resume(store, change, is_untouched)) {
        if (change_begin_anyway(store, record->key, change->arena, change))
            return;
        change_new_dots(change, record->delta);
    }
    if (change->damaged)
        dots_enter(store, change, record->position);
    else
        apply_logged(store, change, record);
}

// Prefetches the memtable entries of the next few records, and the slots of as many after those.
static void commit_expect(const struct store *store, const struct store_write *writes, size_t count)
{
    uint8_t tree_keys[STORE_EXPECT_MAX][TREE_KEY_SIZE];

    for (size_t i = STORE_EXPECT_MAX; i < count && i < 2 * STORE_EXPECT_MAX; i++) {
        key_tree(&writes[i].key, tree_keys[0]);
        memtable_expect_slot(store->active, tree_keys[0]);
        if (store->frozen)
            memtable_expect_slot(store->frozen, tree_keys[0]);
    }
    count = count < STORE_EXPECT_MAX ? count : STORE_EXPECT_MAX;
    for (size_t i = 0; i < count; i++)
        key_tree(&writes[i].key, tree_keys[i]);
    count = memtable_expect(store->active, tree_keys, count);
    if (store->frozen)
        (void)memtable_expect(store->frozen, tree_keys, count);
}

int store_apply_all(struct store *store, const struct store_write *writes, uint32_t count,
                    struct arena *arena, uint64_t *out_position)
{
    struct admitted admitted = {.records = arena_alloc(arena, count * sizeof *admitted.records),
                                .changes = arena_alloc(arena, count * sizeof *admitted.changes),
                                .use = LOG_USE_RESERVE};
    uint64_t high_max = 0; // of the records so far
    int err = 0;

    for (uint32_t i = 0; i < count && !err; i++) {
        check(key_is_named(&writes[i].key) && writes[i].key.shard == writes->key.shard);
        if (i % STORE_EXPECT_MAX == 0)
            commit_expect(store, &writes[i], count - i);
        err = commit_admit(store, &writes[i], arena, &admitted);
    }
    if (!err && admitted.count)
        err =
            room_append_refusal(store, log_append_all(&store->log, admitted.records, admitted.count,
                                                      append_use(store, admitted.use)));
    if (err)
        return err;
    for (uint32_t i = 0; i < admitted.count; i++) {
        uint64_t high = admitted.changes[i].key.high;

        if (i + STORE_EXPECT_MAX < admitted.count)
            memtable_expect_slot(store->active, admitted.changes[i + STORE_EXPECT_MAX].tree_key);
        commit_apply(store, &admitted.records[i], &admitted.changes[i], high > high_max);
        high_max = high > high_max ? high : high_max;
    }
    *out_position = log_end(&store->log);
    return 0;
}

int store_apply_corrupt(struct store *store, const struct key *key, const struct delta *delta,
                        struct arena *arena)
{
    struct log_record record = {.type = LOG_APPLY, .key = *key, .delta = *delta};
    struct change change;
    uint64_t position;
    int err = change_begin_anyway(store, key, arena, &change);

    if (err || !key_set_has(&store->damaged_keys, change.tree_key))
        return ERR_DAMAGED;
    change_new_dots(&change, delta);
    err = apply_admit(store, &change, delta, delta_use(delta));
    if (!err)
        err = log_append(&store->log, &record, LOG_USE_RESERVE, &position);
    if (!err)
        dots_enter(store, &change, position);
    return err;
}

// ---------------------------------------------------------------- asking

struct dot store_mint(const struct store *store, uint32_t shard)
{
    check(shard < store->shards);
    return (struct dot){store->actor, store->replicas[shard].counter + 1};
}

uint64_t store_life(const struct store *store)
{
    return store->settings.actor;
}

void store_set_era(struct store *store, uint32_t era)
{
    store->actor = era_actor(store->settings.actor, era);
}

uint64_t store_minted_from(const struct store *store, uint32_t shard)
{
    check(shard < store->shards);
    return store->replicas[shard].forgotten + 1;
}

void store_skip(struct store *store, uint32_t shard, uint64_t counter)
{
    check(shard < store->shards);
    if (counter > store->replicas[shard].counter)
        store->replicas[shard].counter = counter;
}

uint64_t store_id(const struct store *store)
{
    return store->id;
}

const struct clock *store_clock(const struct store *store, uint32_t shard)
{
    check(shard < store->shards);
    return &store->replicas[shard].clock;
}

const struct clock *store_floor(const struct store *store, uint32_t shard)
{
    check(shard < store->shards);
    return &store->replicas[shard].floor;
}

static uint64_t unknown_in(const struct store *store, uint32_t shard)
{
    struct key_range range;

    if (!key_set_count(&store->damaged_keys) && !key_set_count(&store->broken))
        return 0;
    range = shard_range(shard, store->shards);
    return (uint64_t)key_set_count_in(&store->damaged_keys, &range) +
           key_set_count_in(&store->broken, &range);
}

void store_shard(const struct store *store, uint32_t shard, struct store_shard *out)
{
    const struct replica *replica = &store->replicas[shard];

    check(shard < store->shards);
    *out = (struct store_shard){
        .born = replica->born,
        .filling = replica->filling,
        // What has not been counted is not compared.
        .rests = replica->rests > 0 || replica->fill_count > 0 || replica->uncounted,
        .fills = replica->fill_count,
        .keys = replica->keys >> 63 ? 0 : replica->keys, // a guess may be too small by some
        .bytes = replica->bytes >> 63 ? 0 : replica->bytes,
        .digest = replica->digest,
        .dots = replica->dots,
        .unknown = replica->unlisted + unknown_in(store, shard),
    };
}

bool store_is_born(const struct store *store, uint32_t shard)
{
    check(shard < store->shards);
    return store->replicas[shard].born;
}

uint64_t store_durable(const struct store *store)
{
    return log_durable(&store->log);
}

uint64_t store_synced(const struct store *store)
{
    return store->log.synced;
}

void store_sync_soon(struct store *store)
{
    store->log.want_sync = true;
}

uint64_t store_end(const struct store *store)
{
    return log_end(&store->log);
}

uint64_t store_data_end(const struct store *store)
{
    return store->log.data_end;
}

uint64_t store_deletes_end(const struct store *store, uint32_t shard)
{
    return store->replicas[shard].deleted;
}

struct store_buffers store_buffers(const struct store *store)
{
    return (struct store_buffers){extent_pool_bytes(&store->extents),
                                  dot_log_memory(&store->dot_log),
                                  store->log.filling.capacity + store->log.flying.capacity};
}

void store_totals(const struct store *store, struct store_totals *out)
{
    struct store_totals totals = {
        .actor = store->settings.actor,
        .disk_bytes = store->disk->calls->used(store->disk) + store->tree->calls->used(store->tree),
        .log_bytes = log_end(&store->log) - store->covered,
        .memory_bytes = memtable_bytes(store->active),
        .feed_bytes = feed_log_bytes(store),
        .checkpoints = store->checkpoints,
        .unknown = (uint64_t)key_set_count(&store->damaged_keys) + key_set_count(&store->broken),
        .damaged = store->damaged,
        .lacking = recount_lacking(store),
        .dots = store->dot_log.count,
        .dots_max = store->dot_log.count_max,
        .refusal = room_trouble(store),
        .dictionaries_lost = store->dictionaries->lost,
        .dictionary_repairs = store->dictionaries->repairs,
    };

    if (store->frozen)
        totals.memory_bytes += memtable_bytes(store->frozen);
    for (uint32_t shard = 0; shard < store->shards; shard++) {
        totals.keys += store->replicas[shard].keys;
        totals.expiring += store->replicas[shard].expiring;
        totals.retained += store->replicas[shard].timetable.retained;
        totals.bytes += store->replicas[shard].bytes;
        totals.unknown += store->replicas[shard].unlisted;
    }
    if (totals.keys >> 63 || totals.bytes >> 63) // estimates, as in store_shard
        totals.keys = totals.bytes = 0;
    if (totals.expiring > totals.keys)
        totals.expiring = totals.keys;
    *out = totals;
}
