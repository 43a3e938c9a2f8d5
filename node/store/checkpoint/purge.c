// SPDX-License-Identifier: Apache-2.0
#include "node/store/checkpoint/purge.h"

#include "base/check.h"
#include "node/store/checkpoint/checkpointer.h"
#include "node/store/tree/cache.h"

// Shortens the range so that at most *blocks of its blocks have keys, and deducts them. Returns
// whether it has left any out.
static bool range_limit(const struct store *store, struct key_range *range, uint64_t *blocks)
{
    struct key_range left = *range;
    struct sum_range block;

    for (; !range_is_empty(&left); range_pass(&left, block.keys.last)) {
        sums_find(store->sums, left.first, &block);
        if (!block.known || !block.sum)
            continue;
        if (!*blocks)
            break;
        *blocks -= 1;
    }
    if (range_is_empty(&left))
        return false;
    memcpy(range->last, left.first, TREE_KEY_SIZE);
    if (!key_down(range->last))
        *range = (struct key_range){.first = {1}};
    return true;
}

static int erasure_log(struct store *store, uint32_t shard)
{
    const struct log_record record = {.type = LOG_ERASE, .number = shard};

    return log_append(&store->log, &record, LOG_USE_RESERVE, &(uint64_t){0});
}

uint32_t purge_load(struct store *store)
{
    uint32_t count = 0;

    for (uint32_t shard = 0; shard < store->shards; shard++) {
        struct key_range range = shard_range(shard, store->shards);
        struct replica *replica = &store->replicas[shard];

        replica->tree_void =
            replica_is_blank(replica) && range_limit(store, &range, &(uint64_t){0});
        count += replica->tree_void;
    }
    store->checkpointer->purge.is_unfinished = count > 0;
    return count;
}

// A lost erasure is logged again, because a whole purge clears the checksums before the records.
void purge_start(struct store *store)
{
    store->checkpointer->purge.may_slice = true;
    for (uint32_t shard = 0; shard < store->shards; shard++) {
        const struct replica *replica = &store->replicas[shard];

        if (replica->tree_void && !replica->erasures && replica_is_blank(replica))
            (void)erasure_log(store, shard);
    }
}

bool store_purge_take(struct store *store, bool *out_is_running)
{
    struct purge *purge = &store->checkpointer->purge;

    if (purge->is_reported == purge->is_unfinished ||
        (purge->is_reported && store->checkpointer->checkpoint.load.void_count))
        return false;
    *out_is_running = purge->is_reported = purge->is_unfinished;
    return true;
}

// A full disk needs the pages at once.
static bool may_slice(struct store *store, uint32_t shard)
{
    struct key_range range = shard_range(shard, store->shards);

    return store->checkpointer->purge.may_slice && tree_is_partial(store->tree) &&
           !room_is_short(store) && replica_is_blank(&store->replicas[shard]) &&
           !memtable_next(store->frozen, &range) && !key_set_next(&store->damaged_keys, &range);
}

// A few thousand keys, and more for a long checkpoint, so that writes cannot starve the purge.
static uint64_t slice_blocks(const struct store *store)
{
    enum { BLOCK_BYTES = 4096 };

    if (store->checkpointer->checkpoint.is_stopping)
        return 0;
    return 1 + store->settings.step_bytes / BLOCK_BYTES +
           memtable_keys(store->frozen) / SUMS_BLOCK_MAX / 2;
}

void purge_gather(struct store *store, struct checkpoint_load *load)
{
    struct purge *purge = &store->checkpointer->purge;
    uint64_t blocks = slice_blocks(store);

    purge->is_unfinished = false;
    for (uint32_t shard = 0; shard < store->shards; shard++) {
        struct checkpoint_void gone = {.erasures = store->replicas[shard].erasures};

        if (!store->replicas[shard].tree_void)
            continue;
        gone.range = shard_range(shard, store->shards);
        gone.is_slice = may_slice(store, shard) && range_limit(store, &gone.range, &blocks) &&
                        erasure_log(store, shard) == 0;
        purge->is_unfinished |= gone.is_slice;
        if (!gone.is_slice)
            gone.range = shard_range(shard, store->shards);
        if (range_is_empty(&gone.range))
            continue;
        load->voids = memory_grow(load->voids, (load->void_count + 1) * sizeof *load->voids);
        load->voids[load->void_count++] = gone;
    }
    load->needs_synced = log_cut(&store->log);
}

void purge_adopt(struct store *store, struct checkpoint_load *load)
{
    for (size_t i = 0; i < load->void_count; i++) {
        struct key_range left = load->voids[i].range;

        while (!load->voids[i].is_slice && !range_is_empty(&left)) {
            struct replica *replica = &store->replicas[range_pass_shard(&left, store->shards)];

            if (replica->erasures == load->voids[i].erasures)
                replica->tree_void = false;
        }
    }
    load->void_count = 0;
}

// The pause lets the work proceed that waits for the end of a checkpoint, such as repairs.
uint64_t purge_due(const struct store *store)
{
    const struct checkpointer *all = store->checkpointer;

    if (!all->purge.is_unfinished || !all->purge.may_slice ||
        store->checkpoint.state != CHECKPOINT_IDLE || compact_copying(store))
        return UINT64_MAX;
    return all->checkpoint.ended_ms + store->settings.retry_ms;
}
