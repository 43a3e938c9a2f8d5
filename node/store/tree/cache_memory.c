// SPDX-License-Identifier: Apache-2.0
// Each page has at most one fetch in flight, so there are never more fetches than pages.
#include "node/store/tree/cache_memory.h"

enum { BRANCHES = 2, LEAVES = 62 };

static struct cache_memory *memory_of(struct cache *cache)
{
    return (struct cache_memory *)cache;
}

static uint64_t page_want(struct cache_memory *memory, uint32_t page)
{
    if (memory->resident >> page & 1)
        return 0;
    if (memory->tickets[page] <= memory->done) {
        memory->tickets[page] = ++memory->started;
        memory->pages[memory->started % CACHE_MEMORY_FETCHES] = UINT64_C(1) << page;
        memory->cache.status.reads += 1;
        memory->cache.status.reads_in_flight += 1;
    }
    return memory->tickets[page];
}

static uint64_t key_want(struct cache_memory *memory, const uint8_t *tree_key)
{
    uint64_t hash = rng_mix(bytes_u64(tree_key) ^ bytes_u64(tree_key + TREE_KEY_SIZE / 2));
    uint32_t leaf = (uint32_t)(hash % LEAVES);
    uint64_t ticket = page_want(memory, leaf % BRANCHES);

    return ticket ? ticket : page_want(memory, BRANCHES + leaf);
}

static uint64_t fetch_key(struct cache *cache, const uint8_t tree_key[TREE_KEY_SIZE],
                          enum cache_check how, size_t *out_bytes)
{
    (void)how;
    *out_bytes = 0;
    return key_want(memory_of(cache), tree_key);
}

// The model keeps no locations of keys.
static bool knows_key(struct cache *cache, const uint8_t tree_key[TREE_KEY_SIZE])
{
    (void)cache;
    (void)tree_key;
    return false;
}

static uint64_t fetch_span(struct cache *cache, struct cache_span *span)
{
    return span->bytes_max ? key_want(memory_of(cache), span->keys.first) : 0;
}

static uint64_t fetched(struct cache *cache)
{
    return memory_of(cache)->done;
}

static void turn_end(struct cache *cache, uint64_t now_ms)
{
    struct cache_memory *memory = memory_of(cache);

    (void)now_ms;
    if (rng_below(&memory->rng, 100) < memory->evictions)
        memory->resident &= rng_u64(&memory->rng);
}

static void wait_all(struct cache *cache)
{
    while (cache_memory_complete(memory_of(cache)))
        continue;
}

void cache_memory_init(struct cache_memory *memory, uint64_t seed, uint32_t evictions)
{
    static const struct cache_calls calls = {fetch_key, knows_key, fetch_span,
                                             fetched,   turn_end,  wait_all};

    *memory = (struct cache_memory){
        .cache = {.calls = &calls, .status.is_partial = true, .delays_all = true},
        .evictions = evictions};
    rng_init(&memory->rng, seed);
}

bool cache_memory_complete(struct cache_memory *memory)
{
    if (!cache_memory_waiting(memory))
        return false;
    memory->done += 1;
    memory->resident |= memory->pages[memory->done % CACHE_MEMORY_FETCHES];
    memory->cache.status.reads_in_flight -= 1;
    return true;
}
