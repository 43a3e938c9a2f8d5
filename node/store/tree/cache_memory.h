// SPDX-License-Identifier: Apache-2.0
// A model of the page cache (cache.h), for tests and the simulator. Every object lies on one of 62
// leaves below one of two branches, whether it exists or not. The model only delays callers: a
// tree in memory can always be read.
#ifndef NODE_STORE_TREE_CACHE_MEMORY_H
#define NODE_STORE_TREE_CACHE_MEMORY_H

#include "base/rng.h"
#include "node/store/tree/cache.h"

enum { CACHE_MEMORY_FETCHES = 64 };

struct cache_memory {
    struct cache cache;
    struct rng rng;
    uint32_t evictions; // percent of the turns after which about half of the pages are evicted
    uint64_t resident;  // a bit for each page
    uint64_t started;   // number of the newest fetch
    uint64_t done;
    uint64_t pages[CACHE_MEMORY_FETCHES]; // that each fetch in flight loads, by its number
    uint64_t tickets[64];                 // of each page's last fetch
};

// No page is resident at first.
void cache_memory_init(struct cache_memory *memory, uint64_t seed, uint32_t evictions);

// Completes the oldest fetch. Returns false if none is in flight.
bool cache_memory_complete(struct cache_memory *memory);

static inline bool cache_memory_waiting(const struct cache_memory *memory)
{
    return memory->done < memory->started;
}

#endif
