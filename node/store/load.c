// SPDX-License-Identifier: Apache-2.0
// Start: first the tree as of its last checkpoint, then the log behind it, applied as it was then.
// What comes out is the state before the end of the last life, as far as that was durable.
#include "node/store/load.h"

#include "base/err.h"
#include "base/rng.h"
#include "node/store/checkpoint/checkpoint.h"
#include "node/store/checkpoint/compression.h"
#include "node/store/checkpoint/purge.h"
#include "node/store/checkpoint/reclaim.h"
#include "node/store/checkpoint/spool.h"
#include "node/store/feed/feed_log.h"
#include "node/store/index/index.h"
#include "node/store/read/fetch.h"
#include "node/store/read/lookup.h"
#include "node/store/read/recount.h"
#include "node/store/read/sums.h"
#include "node/store/read/walk.h"
#include "node/store/write/acceptors.h"
#include "node/store/write/change.h"
#include "node/store/write/fill.h"
#include "node/store/write/provisional.h"
#include "node/store/write/rebuild.h"
#include "node/store/write/registry.h"
#include "node/store/write/strip.h"
#include "node/store/write/sweep.h"

#include <stdio.h>

// Each life begins a segment. More than these are checkpointed away soon, however little is in
// them, so that a node that dies again and again does not fill its disk.
enum { LIVES_MAX = 4 };

static int fail(struct store_found *found, int err, const char *what, const char *where)
{
    snprintf(found->error, sizeof found->error, "%s%s", what, where);
    return err;
}

// ---------------------------------------------------------------- the tree

// Hands all records of a table to `take`, until it fails.
static int table_load(struct store *store, enum tree_table table,
                      int (*take)(struct store *store, struct slice key, struct slice record))
{
    struct slice after = {0};
    struct slice record[2];
    int err;

    while (!(err = store->tree->calls->next(store->tree, table, after, record))) {
        err = take(store, record[0], record[1]);
        if (err)
            return err;
        after = record[0];
    }
    return err == ERR_NOT_FOUND ? 0 : err;
}

static int position_take(struct store *store, struct slice name, struct slice record)
{
    struct slice body;
    struct reader reader;
    int err = record_open(TREE_META, name, record, &body);
    bool spooled = err == ERR_STALE && record.data[TREE_RECORD_HEADER_SIZE - 1] == SPOOLED_FORMAT;

    if (err && !spooled)
        return err;
    reader = reader_of(record);
    (void)reader_slice(&reader, TREE_RECORD_HEADER_SIZE);
    store->covered = reader_u64(&reader);
    store->id = reader_u64(&reader);
    store->marked_clean = reader_u8(&reader) == 1;
    if (spooled) {
        store->spool.side = reader_u8(&reader);
        store->spool.bytes = reader_u64(&reader);
    }
    return reader_finished(&reader) && store->id ? 0 : ERR_DAMAGED;
}

static int shards_take(struct store *store, struct slice body)
{
    int err = body.size == 4 ? shards_set(store, bytes_u32(body.data), 0) : ERR_DAMAGED;

    store->shards_changed = false;
    return err;
}

static int damaged_take(struct store *store, struct slice body)
{
    if (body.size % TREE_KEY_SIZE != 0 || (body.size && store->shards == 0))
        return ERR_DAMAGED;
    for (size_t at = 0; at < body.size; at += TREE_KEY_SIZE)
        key_set_add(&store->damaged_keys, body.data + at);
    store->damaged_keys.changed = false;
    return 0;
}

// The names come in order, so the number of shards is known before what is said of any. Others are
// passed by.
static int meta_take(struct store *store, struct slice name, struct slice record)
{
    static const struct {
        const char *name;
        int (*take)(struct store *store, struct slice body);
    } own[] = {{"shards", shards_take}, {"unknown", damaged_take}};
    struct slice body;
    uint32_t shard;
    int err;

    store->has_spools |= spool_has_name(name);
    if (slice_is(name, "position"))
        return position_take(store, name, record);
    for (int i = 0; i < 2; i++) {
        if (!slice_is(name, own[i].name))
            continue;
        err = record_open(TREE_META, name, record, &body);
        return err ? err : own[i].take(store, body) ? ERR_DAMAGED : 0;
    }
    if (slice_is(name, PROVISIONAL_NAME) && !record_open(TREE_META, name, record, &body))
        provisional_load(store, body); // no data depends on it, so a corrupt one is skipped
    if (slice_is(name, RECLAIM_NAME) && !record_open(TREE_META, name, record, &body) &&
        body.size == 8)
        reclaim_load(store, (int64_t)bytes_u64(body.data));
    if (slice_is(name, SCRUB_NAME) && !record_open(TREE_META, name, record, &body))
        recount_load(store, body);
    if (acceptor_name_read(name, &shard))
        return record_open(TREE_META, name, record, &body) || acceptor_load(store, shard, body)
                   ? ERR_DAMAGED
                   : 0;
    if (name.size < 2 || memcmp(name.data, "m:", 2) != 0)
        return 0;
    if (record_open(TREE_META, name, record, &body) ||
        meta_set(store, slice_of(name.data + 2, name.size - 2), body))
        return ERR_DAMAGED;
    store->metas[store->meta_count - 1]->changed = false;
    return 0;
}

static int clock_take(struct store *store, struct slice key, struct slice record)
{
    struct slice body;
    uint32_t shard;

    if (record_open(TREE_CLOCKS, key, record, &body) || key.size != 4)
        return ERR_DAMAGED;
    shard = bytes_u32_big(key.data);
    return shard < store->shards ? replica_record_decode(body, &store->replicas[shard])
                                 : ERR_DAMAGED;
}

// What is damaged is left out, and reported: its dots then count as gone from the log. That costs
// fills at most where it is an owner's copy; of a guest see dots_relog. Returns whether the entry
// is used.
static bool dot_load(struct store *store, const uint8_t key[DOT_KEY_SIZE],
                     const uint8_t tree_key[TREE_KEY_SIZE])
{
    uint32_t shard = bytes_u32_big(key);
    struct dot dot = {bytes_u64_big(key + 4), bytes_u64_big(key + 12)};
    struct replica *replica;

    if (shard >= store->shards || key_tree_shard(tree_key, store->shards) != shard)
        return false;
    replica = &store->replicas[shard];
    if (!clock_contains(&replica->clock, dot) || dot.actor <= clock_folded(&replica->clock) ||
        dot_log_find(&store->dot_log, shard, dot))
        return false;
    dot_log_add(&store->dot_log, shard, dot, tree_key);
    // Until all are read `floor` holds what is in the log.
    clock_add(&replica->floor, dot);
    replica->dots += 1;
    return true;
}

static void tail_load(struct store *store, struct slice body)
{
    enum { STEP = DOT_KEY_SIZE + TREE_KEY_SIZE };

    for (size_t at = 0; at + STEP <= body.size; at += STEP)
        dot_load(store, body.data + at, body.data + at + DOT_KEY_SIZE);
}

// A spool that does not fit, as after a run with more memory, is placed in parts. On a full disk,
// the rest stays in memory.
static int spool_load(struct store *store)
{
    struct buffer rest = {0};
    bool is_full = false;
    int err = 0;

    for (uint64_t at = 0; at < store->spool.bytes && !err;) {
        err = spool_load_piece(store, &at, &rest);
        if (!err && !is_full && !room_fits_start(store, memtable_bytes(store->active))) {
            err = checkpoint_place_spooled(store);
            is_full = err == ERR_DISK_FULL;
            err = is_full ? 0 : err;
        }
    }
    buffer_done(&rest);
    arena_reset(&store->arena);
    return err;
}

// A run with more memory can leave more dots than fit. This evicts them without loading them. The
// list of their records is limited too, so later starts may have to remove the rest.
static bool dot_evict(struct store *store, const uint8_t key[DOT_KEY_SIZE])
{
    struct dot_log *log = &store->dot_log;
    uint32_t shard = bytes_u32_big(key);

    if (log->count < log->count_max || shard >= store->shards ||
        replica_keeps_dots(&store->replicas[shard]))
        return false;
    if (log->gone.size < store->settings.dot_log_bytes)
        buffer_add(&log->gone, key, DOT_KEY_SIZE);
    return true;
}

static int dots_load(struct store *store, struct store_found *found)
{
    struct slice after = {0};
    struct slice record[2];
    uint32_t saved = 0;
    int err;

    while (!(err = store->tree->calls->next(store->tree, TREE_DOTS, after, record))) {
        struct slice body;
        bool sound = record_open(TREE_DOTS, record[0], record[1], &body) == 0;

        after = record[0];
        found->dots_damaged += !sound;
        if (sound && after.size == DOT_KEY_SIZE && body.size == TREE_KEY_SIZE)
            saved += !dot_evict(store, after.data) && dot_load(store, after.data, body.data);
        else if (sound && slice_is(after, DOT_TAIL_NAME))
            tail_load(store, body);
    }
    // The tail comes last, and what is in it is saved with the next tail.
    dot_log_saved(&store->dot_log, saved);
    for (uint32_t shard = 0; shard < store->shards; shard++) {
        struct replica *replica = &store->replicas[shard];
        struct clock logged = replica->floor;

        replica->floor = (struct clock){0};
        clock_copy(&replica->floor, &replica->clock);
        clock_subtract(&replica->floor, &logged);
        clock_done(&logged);
    }
    return err == ERR_NOT_FOUND ? 0 : err;
}

// ---------------------------------------------------------------- lost entries of a guest

// The dots of the floor that the versions of a key have go back into the dot log, under the key.
static void key_relog(struct store *store, const struct store_item *item, struct clock *logged)
{
    struct replica *replica = replica_of(store, item->tree_key);
    struct clock dots = clock_in(&store->arena);

    for (uint32_t i = 0; i < item->object.count; i++) {
        if (clock_contains(&replica->floor, item->object.versions[i].dot))
            clock_add(&dots, item->object.versions[i].dot);
    }
    replica_log_dots(replica, &store->dot_log, key_tree_shard(item->tree_key, store->shards),
                     item->tree_key, &dots);
    clock_join(logged, &dots);
}

// Nobody can fill from a guest, so its dot log is the only way to what it has. Where the tree has
// lost some of that, versions say which key their dot belongs to. A delete cannot be told any more:
// its dot goes to the shard's last key, and that counts as damaged.
static void dots_relog(struct store *store, uint32_t shard)
{
    struct replica *replica = &store->replicas[shard];
    struct key_range left = shard_range(shard, store->shards);
    struct key_range all = left;
    struct clock logged = {0};
    struct walk_item walk;
    struct store_item item;

    while (walk_next(store, &left, &walk) == 0) {
        arena_reset(&store->arena);
        if (!walk.damaged &&
            object_read(store, walk.tree_key, &walk.found, &store->arena, &item) == 0)
            key_relog(store, &item, &logged);
    }
    clock_subtract(&replica->floor, &logged);
    clock_done(&logged);
    replica_log_dots(replica, &store->dot_log, shard, all.last, &replica->floor);
    clock_done(&replica->floor);
}

static void guests_relog(struct store *store, bool lost)
{
    for (uint32_t shard = 0; shard < store->shards; shard++) {
        struct key_range all = shard_range(shard, store->shards);
        struct replica *replica = &store->replicas[shard];

        if (!replica_keeps_dots(replica))
            continue;
        if (lost && replica->floor.count)
            dots_relog(store, shard);
        dot_log_index(&store->dot_log, shard);
        if (dot_log_of_key(&store->dot_log, all.last, NULL))
            damage_note(store, all.last);
    }
}

static int tree_load(struct store *store, struct store_found *found)
{
    int err = table_load(store, TREE_META, meta_take);

    if (!err)
        err = table_load(store, TREE_CLOCKS, clock_take);
    if (!err)
        err = dots_load(store, found);
    if (!err)
        err = sums_load(store);
    if (!err)
        err = compression_load(store);
    if (!err)
        index_open(store);
    if (!err)
        feed_log_open(store);
    if (!err)
        err = spool_load(store);
    if (!err)
        guests_relog(store, found->dots_damaged > 0);
    views_end(store);
    if (err == ERR_STALE)
        return fail(found, ERR_INVALID,
                    "the data file was written by a newer version: start that version again", "");
    if (err == ERR_DAMAGED)
        return fail(found, err, "the data file is corrupt", "");
    return err ? fail(found, err, "the data file cannot be read: check the disk", "") : 0;
}

// ---------------------------------------------------------------- the log

// The object below may have been damaged since: then the clock learns what the delta stands for,
// and the key stays damaged until the other owners' copies replace it.
static int apply_replay(struct store *store, uint64_t position, const struct log_record *record)
{
    struct arena arena = {0};
    struct change change;
    int err = change_begin_anyway(store, &record->key, &arena, &change);

    if (!err) {
        change_new_dots(&change, &record->delta);
        if (clock_size(&change.dots) > DELTA_DOTS_MAX)
            err = ERR_DAMAGED; // none of ours
        else if (change.damaged)
            dots_enter(store, &change, position);
        else
            change_apply(store, &change, &record->delta, position);
    }
    arena_done(&arena);
    return err;
}

static int key_replay(struct store *store, uint64_t position, const struct log_record *read)
{
    struct log_record record = *read;
    uint8_t tree_key[TREE_KEY_SIZE];

    if (store->shards == 0)
        return ERR_DAMAGED;
    record.key.shard = (uint32_t)(record.key.low & (store->shards - 1));
    if (record.type == LOG_APPLY)
        return apply_replay(store, position, &record);
    if (record.type == LOG_REBUILD)
        return rebuild_apply(store, &record, &position);
    if (record.type == LOG_FILL_ITEM)
        return fill_item_replay(store, &record, position);
    key_tree(&record.key, tree_key);
    expire_apply(store, tree_key, record.wall_ms, position);
    arena_reset(&store->arena);
    return 0;
}

static int replay(void *data, uint64_t position, const struct log_record *record)
{
    struct store *store = data;

    switch (record->type) {
    case LOG_APPLY:
    case LOG_REBUILD:
    case LOG_EXPIRE:
    case LOG_FILL_ITEM:
        return key_replay(store, position, record);
    case LOG_SHARDS:
        return shards_set(store, record->number, position) ? ERR_DAMAGED : 0;
    case LOG_BORN:
        if (record->number >= store->shards)
            return ERR_DAMAGED;
        born_apply(store, record->number);
        return 0;
    case LOG_FOLD:
        return fold_apply(store, record, position);
    case LOG_FILL_BEGIN:
        return fill_begin_replay(store, record);
    case LOG_FILL_PASS:
        return fill_pass_replay(store, record, position);
    case LOG_FILL_END:
        return fill_end_replay(store, record);
    case LOG_ERASE:
        if (record->number >= store->shards)
            return ERR_DAMAGED;
        erase_apply(store, record->number);
        return 0;
    case LOG_META:
        return meta_set(store, record->name, record->value) ? ERR_DAMAGED : 0;
    case LOG_ACCEPTOR:
    case LOG_OPEN:
        return acceptor_replay(store, record, position);
    }
    return ERR_DAMAGED;
}

// A checkpoint during replay cannot slice a purge, so it would read all erased shards.
static uint64_t checkpoint_cost(const struct store *store)
{
    for (uint32_t shard = 0; store_cache(store)->is_partial && shard < store->shards; shard++) {
        if (store->replicas[shard].tree_void)
            return UINT64_MAX;
    }
    return room_copied(store, store->active);
}

// A log longer than the memtable's budget is checkpointed on the way, unless a slow checkpoint can
// wait until the node serves. What was read was synced first. On a full disk all of it stays in
// memory, which the length of the log bounds.
static int group_end(void *data, uint64_t log, uint64_t position)
{
    struct store *store = data;
    int err;

    if (!store->id)
        store->id = log;
    views_end(store);
    if (position <= store->covered)
        return 0;
    store->log.filling_from = position;
    if (!checkpoint_due(store) ||
        room_may_postpone(store, checkpoint_cost(store), memtable_bytes(store->active)))
        return 0;
    checkpoint_freeze(store);
    store->log.synced = position;
    do {
        err = checkpoint_poll(store, 0);
        checkpoint_begin(store);
        store->tree->calls->wait(store->tree);
    } while (!err && store->checkpoint.state == CHECKPOINT_RUNNING);
    return err;
}

static void keys_expect(void *store, const struct key *keys, size_t count)
{
    fetch_keys_now(store, keys, count);
}

static int log_start(struct store *store, struct store_found *found,
                     struct log_recovered *recovered)
{
    struct log_recovery recovery = {
        store->covered, store->id, replay,
        group_end,      store,     store_cache(store)->is_partial ? keys_expect : NULL};
    struct log_settings settings = {
        .interval_ms = store->settings.interval_ms,
        .retry_ms = store->settings.retry_ms,
        // Another one in each life, also where nobody draws any.
        .salt = store->settings.salt ^ (uint32_t)rng_mix(store->settings.actor),
    };
    uint64_t covered = store->covered;
    int err;

    store->log.group_at = SIZE_MAX;
    store->log.filling_from = covered;
    store->log.disk = store->disk;
    err = log_recover(store->disk, &recovery, recovered);
    if (err == ERR_DISK_FULL)
        return fail(found, err, "the disk is full: free some space, then start again", "");
    if (err == ERR_DAMAGED || err == ERR_COLLISION)
        return fail(found, ERR_DAMAGED, recovered->error,
                    recovered->error[0] ? "" : "the write-ahead log does not match the data file");
    if (err)
        return fail(found, err, "the write-ahead log cannot be read: ", recovered->error);
    if (!store->id)
        store->id = recovered->store ? recovered->store : store->settings.actor;
    settings.store = store->id;
    settings.reserve_limit = room_reserve_limit(store);
    settings.yields = store->checkpoint.state == CHECKPOINT_WAITING;
    err = log_open(&store->log, store->disk, &settings, recovered, store->covered);
    if (settings.yields)
        store->replayed_bytes = memtable_bytes(store->active);
    return err ? fail(found, err, "cannot append to the write-ahead log: check the disk", "") : 0;
}

int store_load(struct store *store, struct store_found *found)
{
    struct log_recovered recovered = {0};
    struct store_totals totals;
    int err = tree_load(store, found);
    bool fresh = store->id == 0;
    bool clean = store->marked_clean;
    uint32_t purges = err ? 0 : purge_load(store); // even a clean stop logs their erasures

    store->tree_bytes = store->tree->calls->used(store->tree);
    room_look(store);
    if (!err)
        err = log_start(store, found, &recovered);
    if (!err) {
        purge_start(store);
        store_totals(store, &totals);
        found->fresh = fresh && recovered.store == 0;
        found->clean = clean && recovered.replayed <= purges;
        found->actor = store->settings.actor;
        found->keys = totals.keys;
        found->replayed = recovered.replayed;
        found->torn_bytes = recovered.torn_bytes;
        log_drop(&store->log, store->covered);
        store->checkpoint.requested =
            store->log.segments.size > LIVES_MAX * sizeof(struct log_segment);
        // The last life may have ended before it stripped what it could.
        strip_again(store);
    }
    store->checkpoint.is_wanted = store->spool.bytes > 0;
    views_end(store);
    log_recovered_done(&recovered);
    return err;
}
