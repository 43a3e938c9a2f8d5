// SPDX-License-Identifier: Apache-2.0
// A damaged record is replaced by what the other owners have, and its shard is known again.
#include "node/store/write/rebuild.h"

#include "base/check.h"
#include "base/err.h"
#include "node/store/index/index.h"
#include "node/store/read/absence.h"
#include "node/store/read/count.h"
#include "node/store/read/lookup.h"
#include "node/store/write/change.h"
#include "node/store/write/registry.h"

// What a damaged record counted with cannot be known: all is counted anew once all is known again.
// That meets every record, those too that had no room among the damaged keys. Hidden ones would
// count as none: not while a block is broken.
static void shard_settle(struct store *store, uint32_t shard)
{
    struct replica *replica = &store->replicas[shard];
    struct key_range range = shard_range(shard, store->shards);
    uint32_t broken;

    if (key_set_next(&store->damaged_keys, &range) || key_set_next(&store->broken, &range))
        return;
    if (replica->unlisted && key_set_count(&store->damaged_keys) > KEY_SET_MAX / 2)
        return; // too little room to list them yet
    if (shard_recount_later(store, shard) || absence_check_range(store, &range, &broken) || broken)
        return;
    replica->unlisted = false;
    shard_recount(store, shard);
}

// The counts already include a corrupt record, so they stay until shard_settle corrects them.
static void record_replace(struct store *store, const struct change *change,
                           const struct object *next, uint64_t position)
{
    struct replica *replica = replica_of(store, change->tree_key);
    uint64_t keys = replica->keys, bytes = replica->bytes;

    change_put(store, change, next, position);
    if (change->damaged && keys) {
        replica->keys = keys;
        replica->bytes = bytes;
    }
}

int rebuild_apply(struct store *store, const struct log_record *record, uint64_t *position)
{
    const struct object *object = &record->object;
    struct arena arena = {0};
    struct object next = {object->versions, object->count, clock_in(&arena)};
    struct change change;
    int err = change_begin_anyway(store, &record->key, &arena, &change);

    if (!err && *position == 0)
        err = record_append(store, record, position);
    if (!err) {
        clock_copy(&next.rest, &object->rest);
        for (uint32_t i = 0; i < object->count; i++)
            clock_add(&next.rest, object->versions[i].dot);
        object_strip(&next, &replica_of(store, change.tree_key)->clock);
        record_replace(store, &change, &next, *position);
        if (key_set_remove(&store->damaged_keys, change.tree_key))
            shard_settle(store, change.key.shard);
    }
    arena_done(&arena);
    return err;
}

int store_rebuild(struct store *store, const struct key *key, const struct object *object,
                  uint64_t *out_position)
{
    struct log_record record = {.type = LOG_REBUILD, .key = *key, .object = *object};
    uint64_t position = 0;
    int err = !key_is_named(key) && object->count ? ERR_INVALID
                                                  : rebuild_apply(store, &record, &position);

    if (err)
        return err;
    store->replicas[key->shard].forgotten = store->replicas[key->shard].counter;
    *out_position = position;
    return 0;
}

// ---------------------------------------------------------------- broken blocks

bool store_broken_next(const struct store *store, uint32_t shard, const uint8_t *after,
                       struct store_broken *out)
{
    struct key_range range = shard_range(shard, store->shards);
    struct tree_sum shown = {0};
    struct sum_range block;
    const uint8_t *key;

    check(shard < store->shards);
    range_pass(&range, after);
    key = key_set_next(&store->broken, &range);
    if (!key)
        return false;
    sums_find(store->sums, key, &block);
    out->shard = shard;
    memcpy(out->first, block.keys.first, TREE_KEY_SIZE);
    memcpy(out->last, block.keys.last, TREE_KEY_SIZE);
    (void)store->tree->calls->sum(store->tree, &block.keys, UINT32_MAX, &shown);
    out->hidden = store->frozen ? 0 : block.sum - shown.sum;
    return true;
}

bool store_broken_key(struct store *store, const uint8_t tree_key[TREE_KEY_SIZE])
{
    struct lookup found;

    return object_find(store, tree_key, &found) == ERR_DAMAGED;
}

// The memtable's records count from what the tree shows now.
static void beneath_look(struct store *store, const struct key_range *block)
{
    struct key_range left = *block;
    struct memtable_entry *entry;

    while ((entry = memtable_next(store->active, &left))) {
        entry->beneath = tree_has(store, entry->tree_key);
        entry->is_spooled = false;
        range_pass(&left, entry->tree_key);
    }
}

// What a block should have and does not show stays the same while keys come, go and are fixed: both
// sums follow. It changes when more is hidden; that may be a key of which nobody was asked, because
// a memtable had it then. It also changes when what was hidden is shown again: that may be from
// before a delete that the shard has seen since, and has to be merged with what the others have.
// (The frozen memtable may have what its checkpoint has written already, so that nothing changes
// when it goes: no asking begins while there is one.)
int store_broken_whole(struct store *store, const struct store_broken *broken)
{
    struct buffer blocks = {0};
    struct sum_range block;
    struct cutting cutting;
    uint32_t hidden;
    int err;

    sums_find(store->sums, broken->first, &block);
    if (!key_set_has(&store->broken, block.keys.first))
        return 0;
    if (store->frozen || key_set_next(&store->damaged_keys, &block.keys))
        return ERR_AGAIN;
    // Until borders_cut has run after a doubling, a block can hide keys of other shards too.
    if (key_tree_shard(block.keys.last, store->shards) != broken->shard)
        return ERR_STALE;
    cutting = cutting_of(&block.keys);
    err = cutting_step(store->tree, &cutting, UINT32_MAX, &blocks);
    hidden = block.sum - cutting.sum;
    if (!err && hidden != broken->hidden)
        err = ERR_STALE;
    if (!err && hidden)
        absence_adopt(store, &blocks);
    buffer_done(&blocks);
    if (err)
        return err;
    beneath_look(store, &block.keys); // a record may have reappeared since its key was rebuilt
    key_set_remove(&store->broken, block.keys.first);
    absence_forget(store, &block.keys);
    index_note_range(store, &block.keys);
    shard_settle(store, broken->shard);
    return 0;
}

void store_recount(struct store *store, uint32_t shard)
{
    check(shard < store->shards);
    // A count that is due already will find the same, and repeated calls must not outdate it.
    if (!store->replicas[shard].uncounted)
        shard_settle(store, shard);
}
