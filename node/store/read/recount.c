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
enum { PART_BLOCKS = 16, PART_MS = 2 };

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
    while (!range_is_empty(&left)) {
        uint32_t shard = range_pass_shard(&left, store->shards);

        if (!shard_recount_later(store, shard))
            shard_recount(store, shard);
    }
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

static bool round_is_running(const struct store *store)
{
    return store->passes->each[PASS_SCRUB].is_running;
}

static const uint8_t first_key[TREE_KEY_SIZE];

// Only the first round after a start can begin in the middle.
static void round_begin(struct store *store)
{
    struct recount *recount = &store->reads->recount;
    uint64_t blocks = 0, passed = 0;

    recount->began_suspecting = store_suspects_strays(store);
    if (recount->began_suspecting)
        recount->round = shard_range(0, 1);
    memset(recount->round.last, 0xff, TREE_KEY_SIZE);
    for (uint32_t i = 0; i < store->sums->count; i++) {
        if (i == sums_piece_of(store->sums, recount->round.first))
            passed = blocks;
        blocks += store->sums->pieces[i].count;
    }
    passes_begin(store->passes, PASS_SCRUB, (struct pass_size){blocks - passed, 0}, store->now_ms);
    store->passes->each[PASS_SCRUB].resumed = passed;
    recount->saved_ms = store->now_ms;
}

bool recount_is_behind(const struct store *store)
{
    const struct recount *recount = &store->reads->recount;

    return memcmp(recount->saved, recount->round.first, TREE_KEY_SIZE) != 0 &&
           !room_is_short(store);
}

struct slice recount_gather(struct store *store)
{
    struct recount *recount = &store->reads->recount;

    if (!recount_is_behind(store))
        return (struct slice){0};
    recount->saved_ms = store->now_ms;
    return slice_of(memcpy(recount->saved, recount->round.first, TREE_KEY_SIZE), TREE_KEY_SIZE);
}

void recount_load(struct store *store, struct slice body)
{
    struct recount *recount = &store->reads->recount;

    if (body.size != TREE_KEY_SIZE || memcmp(body.data, first_key, TREE_KEY_SIZE) == 0)
        return;
    memcpy(recount->saved, body.data, TREE_KEY_SIZE);
    memcpy(recount->round.first, body.data, TREE_KEY_SIZE);
    recount->due_ms = 1;
}

// A suspicion of strays lifts the budget for one whole round. More rounds would not end it.
static bool round_fetch(struct store *store, uint32_t blocks)
{
    struct pass_reads *reads = &store->passes->each[PASS_SCRUB].reads;
    struct recount *recount = &store->reads->recount;
    bool suspects = store_suspects_strays(store);

    recount->has_searched &= suspects;
    reads->is_routine = !suspects || recount->has_searched;
    if (reads->granted_ms && store->now_ms > recount->saved_ms + store->settings.recount_ms)
        store->checkpoint.is_wanted = true; // stores the position and the new filters
    return fetch_step(store, reads, &recount->round, blocks * SUMS_BLOCK_MAX, 0);
}

// Returns when the next step is due. A block that is corrupt has been noted, and one that cannot be
// read is left to the next round.
static uint64_t round_step(struct store *store)
{
    struct pass_step step = passes_next(store->passes, PASS_SCRUB, store->now_ms);
    struct key_range *left = &store->reads->recount.round;
    bool is_cached = round_fetch(store, step.work);
    uint32_t done = 0;
    int err = 0;

    for (; is_cached && done < step.work && err != ERR_IO && !range_is_empty(left); done++)
        err = absence_look(store, left);
    passes_advance(store->passes, PASS_SCRUB, done);
    if (!range_is_empty(left))
        return store->now_ms + (err == ERR_IO ? store->settings.retry_ms : step.interval_ms);
    *left = shard_range(0, 1);
    store->reads->recount.has_searched = store->reads->recount.began_suspecting;
    passes_end(store->passes, PASS_SCRUB);
    return store->passes->each[PASS_SCRUB].began_ms + store->settings.recount_ms;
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

    if (store->now_ms < recount_due(store))
        return;
    if (tree_stands(store) && part_find(store)) {
        int err = part_step(store);

        if (!recount->counting && !part_find(store))
            store->checkpoint.requested = true; // which saves them
        recount->due_ms = store->now_ms + (err ? store->settings.recount_ms : PART_MS);
    } else if (!recount->due_ms) {
        recount->due_ms = store->now_ms + store->settings.recount_ms;
    } else {
        if (!round_is_running(store))
            round_begin(store);
        recount->due_ms = round_step(store);
    }
}

static bool sums_are_known(const struct store *store)
{
    for (uint32_t i = 0; i < store->sums->count; i++) {
        if (!store->sums->pieces[i].known)
            return false;
    }
    return true;
}

// A round avoids checkpoints while it can, because fewer blocks learn their sizes during one.
static bool round_is_urgent(const struct store *store)
{
    if (round_is_running(store))
        return passes_next(store->passes, PASS_SCRUB, store->now_ms).is_hurried;
    return store->sums && store->now_ms >= store->reads->recount.due_ms && sums_are_known(store);
}

uint64_t recount_due(const struct store *store)
{
    return tree_stands(store) || round_is_urgent(store) ? store->reads->recount.due_ms : UINT64_MAX;
}
