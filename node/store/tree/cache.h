// SPDX-License-Identifier: Apache-2.0
// The page cache under the objects of a tree: the kernel's (lmdb_cache) or a model (cache_memory).
// It lets the loop find out whether a read would wait for the disk, and load the pages meanwhile.
//
// Fetches are numbered and complete in order. A call that finds pages missing starts to load them
// and returns a ticket, which is the number of the last fetch that it needs. When `fetched` has
// reached the ticket, the caller asks again: a page that has arrived may lead to another one.
// Ticket 0 means that everything is cached. All of this is advice, and no result depends on it.
#ifndef NODE_STORE_TREE_CACHE_H
#define NODE_STORE_TREE_CACHE_H

#include "node/core/store.h"
#include "node/store/tree/tree.h"

// How old the knowledge that a page is cached may be.
enum cache_check {
    CACHE_EXACT,  // for scans and background work, which read the pages that are evicted first
    CACHE_RECENT, // for the key of a request: cheaper, but the read may block in rare cases
};

// The first records of a range.
struct cache_span {
    struct key_range keys;
    uint32_t items_max;
    size_t bytes_max; // of values; 0: only the keys will be read
    enum cache_check how;
};

struct cache;

struct cache_calls {
    // *out_bytes is as in store_fetch_key.
    uint64_t (*fetch_key)(struct cache *cache, const uint8_t tree_key[TREE_KEY_SIZE],
                          enum cache_check how, size_t *out_bytes);
    // Whether a recent search has probably found this key. Touches no page.
    bool (*knows_key)(struct cache *cache, const uint8_t tree_key[TREE_KEY_SIZE]);
    // With ticket 0, the range has been cut to end where the limits were reached.
    uint64_t (*fetch_span)(struct cache *cache, struct cache_span *span);
    // The number of the newest fetch that has completed.
    uint64_t (*fetched)(struct cache *cache);
    // Starts the fetches of this turn, and updates `is_partial`.
    void (*turn_end)(struct cache *cache, uint64_t now_ms);
    // Blocks until all fetches have completed.
    void (*wait)(struct cache *cache);
};

struct cache {
    const struct cache_calls *calls;
    struct store_cache status;
    bool delays_all; // a model: even keys that a filter excludes wait, as false positives would
};

static inline bool tree_is_partial(const struct tree *tree)
{
    return tree->cache && tree->cache->status.is_partial;
}

#endif
