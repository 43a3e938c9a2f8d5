// SPDX-License-Identifier: Apache-2.0
// Shards and pieces are ranges of keys that begin alike, so one of them is cut by the other: a part
// is one of those that are fewer, and its cells are the others in it.
//
// The tree stands still between two checkpoints, and so do the counts that it has of each shard. A
// part with fewer records than its shards should have keys hides some. Then these are counted anew:
// owners with equal clocks see that their copies differ, and what one of them has wins.
#include "node/store/read/recount.h"

#include "base/err.h"
#include "node/store/memory/state.h"
#include "node/store/read/absence.h"
#include "node/store/read/count.h"
#include "node/store/read/fetch.h"
#include "node/store/read/read_state.h"

// The pages of so many blocks may have to come from the disk, while requests wait.
enum { PART_BLOCKS = 16, PART_MS = 2, ROUND_BLOCKS = 8, ROUND_MS = 10 };

// The shard or the piece of a key, whichever is larger or smaller.
static struct key_range range_around(const struct store *store, const uint8_t *tree_key,
                                     bool larger)
{
    bool shard = (store->shards < store->sums->count) == larger;
    uint32_t count = shard ? store->shards : store->sums->count;

    return shard_range(key_tree_shard(tree_key, count), count);
}

// ---------------------------------------------------------------- first sums

static void cell_begin(struct store *store, const uint8_t *tree_key)
{
    struct key_range cell = range_around(store, tree_key, false);

    store->reads->recount.cutting = cutting_of(&cell);
}

static void part_begin(struct store *store, const uint8_t *tree_key)
{
    struct recount *recount = &store->reads->recount;

    recount->counting = true;
    recount->part = range_around(store, tree_key, true);
    recount->serial = store->sums->serial;
    recount->records = 0;
    recount->blocks.size = 0;
    cell_begin(store, recount->part.first);
}

// How many objects the tree should have of a shard.
static uint64_t keys_stored(struct store *store, uint32_t shard)
{
    struct replica replica;
    struct slice body;
    uint8_t key[4];

    bytes_put_u32_big(key, shard);
    if (record_get(store->tree, TREE_CLOCKS, slice_of(key, sizeof key), &body) ||
        replica_record_decode(body, &replica))
        return 0;
    replica_done(&replica);
    return replica.uncounted ? 0 : replica.keys;
}

static void part_compare(struct store *store)
{
    struct recount *recount = &store->reads->recount;
    struct key_range left = recount->part;
    uint64_t keys = 0;

    while (!range_is_empty(&left))
        keys += keys_stored(store, range_pass_shard(&left, store->shards));
    if (recount->records >= keys)
        return;
    recount->lacking += 1;
    left = recount->part;
    while (!range_is_empty(&left))
        shard_recount(store, range_pass_shard(&left, store->shards));
}

static void part_take(struct store *store)
{
    struct recount *recount = &store->reads->recount;
    const struct sum_block *blocks = (const void *)recount->blocks.data;
    size_t count = recount->blocks.size / sizeof *blocks;

    for (size_t at = 0; at < count;) {
        uint32_t piece = sums_piece_of(store->sums, blocks[at].first);
        uint32_t own = 1;

        while (at + own < count && sums_piece_of(store->sums, blocks[at + own].first) == piece)
            own += 1;
        sums_take(store->sums, piece, &blocks[at], own);
        at += own;
    }
    sums_align_broken(store);
    buffer_reset(&recount->blocks, 0);
    recount->counting = false;
    part_compare(store);
}

static int part_step(struct store *store)
{
    struct recount *recount = &store->reads->recount;
    struct key_range left = recount->part;
    int err;

    if (recount->serial != store->sums->serial)
        part_begin(store, left.first);
    err = cutting_step(store->tree, &recount->cutting, PART_BLOCKS, &recount->blocks);
    if (err || recount->cutting.more)
        return err;
    recount->records += recount->cutting.records;
    range_pass(&left, recount->cutting.left.last);
    if (range_is_empty(&left))
        part_take(store);
    else
        cell_begin(store, left.first);
    return 0;
}

// The next part without sums; false when all are known.
static bool part_find(struct store *store)
{
    for (uint32_t i = 0; i < store->sums->count && !store->reads->recount.counting; i++) {
        if (!store->sums->pieces[i].known)
            part_begin(store, store->sums->pieces[i].chunks[0].first);
    }
    return store->reads->recount.counting;
}

// ---------------------------------------------------------------- rounds

// True at the end of a round.
static bool round_step(struct store *store, int *err)
{
    struct key_range *left = &store->reads->recount.round;

    if (fetch_range(store, left, ROUND_BLOCKS * SUMS_BLOCK_MAX, 0))
        return false;
    for (int i = 0; i < ROUND_BLOCKS && !*err && !range_is_empty(left); i++) {
        *err = absence_look(store, left);
        if (*err == ERR_DAMAGED)
            *err = 0; // it is noted
    }
    if (!range_is_empty(left))
        return false;
    *left = shard_range(0, 1);
    return true;
}

// The counts of a tree with a spool are those of after it.
static bool tree_stands(const struct store *store)
{
    return store->sums && !store->frozen && !store->spool.bytes;
}

void recount_restart(struct store *store)
{
    store->reads->recount.counting = false;
}

uint64_t recount_lacking(const struct store *store)
{
    return store->reads->recount.lacking;
}

void recount_turn(struct store *store)
{
    struct recount *recount = &store->reads->recount;
    uint64_t pause_ms = store->settings.recount_ms;
    int err = 0;

    if (!tree_stands(store) || store->now_ms < recount->due_ms)
        return;
    if (part_find(store)) {
        err = part_step(store);
        if (!recount->counting && !part_find(store))
            store->checkpoint.requested = true; // which saves them
        pause_ms = err ? pause_ms : PART_MS;
    } else if (recount->due_ms && !round_step(store, &err)) {
        pause_ms = err ? pause_ms : ROUND_MS;
    }
    recount->due_ms = store->now_ms + pause_ms;
}

uint64_t recount_due(const struct store *store)
{
    return tree_stands(store) ? store->reads->recount.due_ms : UINT64_MAX;
}
