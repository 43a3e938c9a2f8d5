// SPDX-License-Identifier: Apache-2.0
// When the tree may be believed that it has no such key: LMDB's own pages have no checksums, and a
// bit that flips in one makes it miss what it has. With the shard's clock beside it that would read
// as "deleted", here and then everywhere.
//
//     the tree: not found ─▶ the block's keys, as it shows them, added up
//                              ├─ as they should: there is nothing
//                              └─ not so: the block is broken, and the key damaged
//
// The block is not read if its filter shows that the key is not in the sum.
//
// A broken block is one until the machine says that all of its keys have been asked of others; then
// the sum is taken from the tree as it is. That one key of it was fixed says nothing of the next.
// That the sums agree again says nothing either: what is there now may be hidden and in no sum.
//
// Keys that only dots are noted under (dot_log_is_void) need no proof. The tree can hide no value
// there, at most what such a key has seen, which ends nothing. If they counted as damaged, writes
// of the other half of a shard that was split could not be given away, and would pass for lost.
#include "node/store/read/absence.h"

#include "base/check.h"
#include "base/err.h"
#include "node/store/read/read_state.h"
#include "node/store/tree/cache.h"

#include <stdlib.h>

void absence_adopt(struct store *store, const struct buffer *blocks)
{
    if (blocks->size)
        sums_cut(store->sums, (const struct sum_block *)(void *)blocks->data,
                 (uint32_t)(blocks->size / sizeof(struct sum_block)));
}

// ---------------------------------------------------------------- deferred cuts

// A read cannot cut a block while a checkpoint owns the sums. Yet a block can have any size when
// that checkpoint has just committed, or after a restart. The first read therefore keeps the parts
// here, and later reads verify only one part. The parts and their filters are adopted between
// the transactions, because under sustained writes a checkpoint is always running.
struct deferred_cut {
    struct key_range keys;
    uint32_t sum, count;
    struct sum_block parts[];
};

static void deferred_add(struct store *store, const struct sum_range *block,
                         const struct buffer *parts)
{
    enum { PARTS_MIN = 8, SMALL_CUTS_MAX = 1 << 14 };
    uint32_t count = (uint32_t)(parts->size / sizeof(struct sum_block));
    struct deferred_cut *cut;

    if (!count || (count < PARTS_MIN && store->reads->deferred.count >= SMALL_CUTS_MAX))
        return;
    cut = memory_new(sizeof *cut + parts->size);
    *cut = (struct deferred_cut){block->keys, block->sum, count};
    memcpy(cut->parts, parts->data, parts->size);
    free(table_remove(&store->reads->deferred, tree_key_sum(block->keys.first)));
    table_set(&store->reads->deferred, tree_key_sum(block->keys.first), cut);
}

// If the key's part is known and intact, narrows the block's range to it and returns true.
static bool deferred_verify(struct store *store, const uint8_t *tree_key, struct sum_range *block)
{
    const struct table *all = &store->reads->deferred;
    struct deferred_cut *cut = all->count ? table_find(all, tree_key_sum(block->keys.first)) : NULL;
    struct key_range keys = block->keys;
    const struct sum_block *part;
    struct tree_sum shown;

    if (!cut || cut->sum != block->sum || memcmp(&cut->keys, &keys, sizeof keys) != 0)
        return false;
    part = chunk_find(&(struct sum_chunk){.blocks = cut->parts, .count = cut->count}, tree_key);
    memcpy(keys.first, part->first, TREE_KEY_SIZE);
    if (part + 1 < cut->parts + cut->count) {
        memcpy(keys.last, part[1].first, TREE_KEY_SIZE);
        (void)key_down(keys.last);
    }
    if (store->tree->calls->sum(store->tree, &keys, SUMS_BLOCK_MAX, &shown) || shown.more ||
        shown.sum != part->sums[SUM_NOW])
        return false;
    block->keys = keys;
    return true;
}

void absence_drop_deferred(struct store *store)
{
    size_t at = 0;

    for (void *cut; (cut = table_next(&store->reads->deferred, &at));)
        free(cut);
    table_done(&store->reads->deferred);
}

// ---------------------------------------------------------------- broken blocks

static bool is_broken(const struct store *store, const struct sum_range *block)
{
    return key_set_has(&store->broken, block->keys.first);
}

void absence_adopt_all(struct store *store, const struct buffer *blocks)
{
    const struct sum_block *all = (const void *)blocks->data;
    size_t count = blocks->size / sizeof *all;

    for (size_t at = 0, end; at < count; at = end) {
        struct sum_range block;
        uint32_t sum = 0;

        sums_find(store->sums, all[at].first, &block);
        for (end = at; end < count && range_has(&block.keys, all[end].first); end++)
            sum += all[end].sums[0];
        if (sum == block.sum && !is_broken(store, &block) &&
            memcmp(all[at].first, block.keys.first, TREE_KEY_SIZE) == 0)
            sums_cut(store->sums, &all[at], (uint32_t)(end - at));
    }
}

// If a transaction has added a key to one of these blocks, it has verified the block, which is then
// sized or broken. So the filters adopted here lack no key, even if two sums are equal by chance.
void absence_adopt_deferred(struct store *store)
{
    size_t at = 0;

    for (const struct deferred_cut *cut; (cut = table_next(&store->reads->deferred, &at));) {
        struct sum_range block;

        sums_find(store->sums, cut->keys.first, &block);
        if (!block.is_sized && block.sum == cut->sum && !is_broken(store, &block) &&
            memcmp(&block.keys, &cut->keys, sizeof block.keys) == 0)
            sums_cut(store->sums, cut->parts, cut->count);
    }
    absence_drop_deferred(store);
}

void absence_follow(struct store *store, const uint8_t tree_key[TREE_KEY_SIZE], bool has_record)
{
    struct sum_range block;

    if (has_record && key_set_count(&store->reads->removed))
        key_set_remove(&store->reads->removed, tree_key);
    if (has_record || !key_set_count(&store->broken))
        return;
    sums_find(store->sums, tree_key, &block);
    if (is_broken(store, &block))
        key_set_add(&store->reads->removed, tree_key);
}

void absence_forget(struct store *store, const struct key_range *range)
{
    key_set_remove_range(&store->reads->removed, range);
}

static bool is_proven(const struct store *store, const uint8_t *tree_key)
{
    return store->reads->has_proven && range_has(&store->reads->proven, tree_key);
}

// Adds up a key's block, as it was found: ERR_DAMAGED when the tree does not show just what it
// should.
static int block_check(struct store *store, const uint8_t *tree_key, struct sum_range *block)
{
    struct buffer blocks = {0};
    uint32_t sum;
    int err;

    if (!block->known || replica_of(store, tree_key)->tree_void)
        return 0;
    if (is_broken(store, block))
        return ERR_DAMAGED; // also when it adds up again: nobody has been asked yet
    if (deferred_verify(store, tree_key, block))
        return 0;
    err = cutting_add_up(store->tree, block, &blocks, &sum);
    if (!err && sum != block->sum && sums_catch_up(store))
        sums_find(store->sums, tree_key, block);
    if (!err && sum != block->sum) {
        key_set_add(&store->broken, block->keys.first);
        err = ERR_DAMAGED;
    }
    if (!err && !store->frozen)
        absence_adopt(store, &blocks);
    else if (!err)
        deferred_add(store, block, &blocks);
    if (!err) {
        store->reads->proven = block->keys;
        store->reads->has_proven = true;
    }
    buffer_done(&blocks);
    return err;
}

// The block is verified after each failed lookup. An earlier proof does not do, because the page
// may have become corrupt since.
int absence_check(struct store *store, const uint8_t tree_key[TREE_KEY_SIZE])
{
    struct sum_range block;

    if (dot_log_is_void(tree_key))
        return 0;
    sums_find(store->sums, tree_key, &block);
    if (key_set_has(&store->reads->removed, tree_key))
        return 0;
    // Where nothing is to be there nothing can be missing.
    return block.may_have || is_broken(store, &block) ? block_check(store, tree_key, &block) : 0;
}

int presence_check(struct store *store, const uint8_t tree_key[TREE_KEY_SIZE])
{
    struct sum_range block;

    if (dot_log_is_void(tree_key) || is_proven(store, tree_key))
        return 0;
    sums_find(store->sums, tree_key, &block);
    return block_check(store, tree_key, &block);
}

int store_verify(struct store *store, const struct key *key)
{
    uint8_t tree_key[TREE_KEY_SIZE];

    key_tree(key, tree_key);
    return presence_check(store, tree_key);
}

// The frozen memtable covers any stray that the running checkpoint leaves.
bool store_suspects_strays(const struct store *store)
{
    const struct sums *sums = store->sums;

    return key_set_count(&store->broken) || !(sums->ahead ? sums->was_exact : sums->is_exact);
}

// The filter would slow cached reads of existing keys, so those use it only while searches miss.
// In a partly cached file, a search could read the disk, so only keys that were found skip it.
bool absence_is_known(const struct store *store, const uint8_t tree_key[TREE_KEY_SIZE])
{
    struct cache *cache = store->tree->cache;
    bool may_pay = store->reads->has_missed ||
                   (tree_is_partial(store->tree) && !cache->calls->knows_key(cache, tree_key));

    return may_pay && store->sums && !store_suspects_strays(store) &&
           sums_exclude(store->sums, tree_key);
}

int absence_look(struct store *store, struct key_range *range)
{
    struct sum_range block;
    int err;

    sums_find(store->sums, range->first, &block);
    err = block_check(store, range->first, &block);
    range_pass(range, block.keys.last);
    return err;
}

int absence_check_range(struct store *store, const struct key_range *range, uint32_t *out_broken)
{
    struct key_range left = *range;

    *out_broken = 0;
    while (!range_is_empty(&left)) {
        int err = absence_look(store, &left);

        if (err && err != ERR_DAMAGED)
            return err;
        *out_broken += err == ERR_DAMAGED;
    }
    return 0;
}
