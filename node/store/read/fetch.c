// SPDX-License-Identifier: Apache-2.0
// Mirrors the reads of lookup.c, walk.c and absence.c. Where it differs from them, a page is loaded
// in vain or by the loop itself, and no result changes.
#include "node/store/read/fetch.h"

#include "node/store/read/absence.h"
#include "node/store/read/lookup.h"
#include "node/store/read/sums.h"
#include "node/store/tree/cache.h"

const struct store_cache *store_cache(const struct store *store)
{
    static const struct store_cache whole;

    return store->tree->cache ? &store->tree->cache->status : &whole;
}

uint64_t store_fetched(struct store *store)
{
    struct cache *cache = store->tree->cache;

    return cache ? cache->calls->fetched(cache) : 0;
}

void fetch_turn_end(struct store *store)
{
    struct cache *cache = store->tree->cache;

    if (cache)
        cache->calls->turn_end(cache, store->now_ms);
}

static bool is_on_disk(const struct store *store, const uint8_t *tree_key)
{
    return store_cache(store)->is_partial && store->sums && !replica_of(store, tree_key)->tree_void;
}

// The keys that the checksum of a key's block covers.
static uint64_t fetch_block(struct store *store, const uint8_t *tree_key)
{
    struct cache *cache = store->tree->cache;
    struct sum_range block;

    sums_find(store->sums, tree_key, &block);
    if (!block.known)
        return 0;
    return cache->calls->fetch_span(
        cache, &(struct cache_span){block.keys, 4 * SUMS_BLOCK_MAX, 0, CACHE_EXACT});
}

static uint64_t object_fetch(struct store *store, const uint8_t *tree_key, enum cache_check how,
                             size_t *out_bytes)
{
    const struct memtable_entry *entry;
    struct cache *cache = store->tree->cache;
    struct sum_range block;
    uint64_t ticket;

    *out_bytes = 0;
    if (!is_on_disk(store, tree_key))
        return 0;
    entry = entry_find(store, store->active, tree_key);
    if (!entry && store->frozen)
        entry = entry_find(store, store->frozen, tree_key);
    if (entry) {
        *out_bytes = entry->record ? entry->size : 0;
        return 0;
    }
    if (!cache->delays_all && absence_is_known(store, tree_key))
        return 0;
    ticket = cache->calls->fetch_key(cache, tree_key, how, out_bytes);
    if (ticket || *out_bytes)
        return ticket;
    sums_find(store->sums, tree_key, &block);
    return block.may_have ? fetch_block(store, tree_key) : 0;
}

uint64_t fetch_object(struct store *store, const uint8_t tree_key[TREE_KEY_SIZE], size_t *out_bytes)
{
    return object_fetch(store, tree_key, CACHE_EXACT, out_bytes);
}

uint64_t fetch_object_proven(struct store *store, const uint8_t tree_key[TREE_KEY_SIZE],
                             size_t *out_bytes)
{
    uint64_t ticket = fetch_object(store, tree_key, out_bytes);

    if (!is_on_disk(store, tree_key) || entry_find(store, store->active, tree_key))
        return ticket;
    return ticket_join(ticket, fetch_block(store, tree_key));
}

uint64_t fetch_range(struct store *store, const struct key_range *range, uint32_t items_max,
                     size_t bytes_max)
{
    struct cache_span span = {*range, items_max, bytes_max, CACHE_EXACT};
    struct cache *cache = store->tree->cache;
    uint64_t ticket;

    if (!store_cache(store)->is_partial || !store->sums)
        return 0;
    while (!range_is_empty(&span.keys) && !is_on_disk(store, span.keys.first))
        (void)range_pass_shard(&span.keys, store->shards); // passes skip an erased shard too
    if (range_is_empty(&span.keys))
        return 0;
    ticket = cache->calls->fetch_span(cache, &span);
    if (!ticket) // only now is the end known
        ticket = fetch_block(store, span.keys.last);
    return ticket_join(ticket, fetch_block(store, span.keys.first));
}

uint64_t fetch_records(struct store *store, const struct key_range *range, uint32_t items_max)
{
    struct cache_span span = {*range, items_max, PASS_BYTES_MAX, CACHE_EXACT};
    struct cache *cache = store->tree->cache;

    return is_on_disk(store, range->first) ? cache->calls->fetch_span(cache, &span) : 0;
}

bool fetch_step(struct store *store, struct pass_reads *reads, const struct key_range *range,
                uint32_t items_max, size_t bytes_max)
{
    uint64_t before = store_cache(store)->reads;
    struct pass_fetch fetch;

    // If each page that arrives caused an attempt, a slow disk would use them all up.
    if (store->now_ms < reads->due_ms ||
        (reads->ticket && store_cache(store)->is_partial && reads->ticket > store_fetched(store)))
        return false;
    reads->ticket = fetch_range(store, range, items_max, bytes_max);
    fetch.is_cached = !reads->ticket;
    fetch.reads = store_cache(store)->reads - before;
    return passes_admit(store->passes, reads, fetch, store->now_ms);
}

uint64_t store_fetch_key(struct store *store, const struct key *key, size_t *out_bytes)
{
    uint8_t tree_key[TREE_KEY_SIZE];

    key_tree(key, tree_key);
    return object_fetch(store, tree_key, CACHE_RECENT, out_bytes);
}

uint64_t store_fetch_item(struct store *store, const struct key *key, size_t *out_bytes)
{
    uint8_t tree_key[TREE_KEY_SIZE];

    key_tree(key, tree_key);
    return fetch_object(store, tree_key, out_bytes);
}

// Each round loads one more level of the tree.
void fetch_keys_now(struct store *store, const struct key *keys, size_t count)
{
    enum { ROUNDS_MAX = 8 };

    for (int round = 0; round < ROUNDS_MAX; round++) {
        uint64_t ticket = 0;

        for (size_t i = 0; i < count; i++)
            ticket |= store_fetch_item(store, &keys[i], &(size_t){0});
        if (!ticket)
            return;
        store->tree->cache->calls->wait(store->tree->cache);
    }
}

uint64_t store_fetch_verify(struct store *store, const struct key *key)
{
    uint8_t tree_key[TREE_KEY_SIZE];

    key_tree(key, tree_key);
    return is_on_disk(store, tree_key) ? fetch_block(store, tree_key) : 0;
}

uint64_t store_fetch_scan(struct store *store, const struct store_scan *scan,
                          const struct key *group)
{
    struct key_range range = shard_range(scan->shard, store->shards);
    uint8_t tree_key[TREE_KEY_SIZE];

    if (group) {
        key_tree(group, tree_key);
        range = group_range(tree_key);
    }
    range_pass(&range, scan->after);
    return fetch_range(store, &range, scan->items_max, scan->bytes_max);
}

uint64_t store_fetch_glance(struct store *store, const struct key *key)
{
    struct cache_span span = {
        .items_max = STORE_GLANCE_ITEMS, .bytes_max = STORE_GLANCE_BYTES, .how = CACHE_RECENT};
    struct cache *cache = store->tree->cache;
    uint8_t tree_key[TREE_KEY_SIZE];

    key_tree(key, tree_key);
    span.keys = group_range(tree_key);
    return is_on_disk(store, tree_key) ? cache->calls->fetch_span(cache, &span) : 0;
}
