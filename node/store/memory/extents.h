// SPDX-License-Identifier: Apache-2.0
// The memory of a memtable's records: huge pages in a row, which the next memtable uses again. To
// take such a page from the kernel, and to give many back, each hold the loop up for milliseconds.
#ifndef NODE_STORE_MEMORY_EXTENTS_H
#define NODE_STORE_MEMORY_EXTENTS_H

#include "base/buffer.h"

struct extent {
    uint8_t *bytes;
    size_t size;
};

// Those that nobody uses. A zeroed one is empty. A new one is made only in the place of these, so
// that all together are no more than were in use at one time.
struct extent_pool {
    struct buffer spare; // struct extent
};

// Gives one back to the kernel, or all; the pool stays good. False: there was none.
bool extent_pool_shrink(struct extent_pool *pool);
void extent_pool_drain(struct extent_pool *pool);

uint64_t extent_pool_bytes(const struct extent_pool *pool);

// Zeroed but for the pool it is empty.
struct extents {
    struct extent_pool *pool;
    struct buffer taken; // struct extent
    struct extent left;  // of the last one
    uint64_t used;       // bytes handed out
};

// Not zeroed; aligned as all sizes so far are.
void *extents_alloc(struct extents *extents, size_t size);

// All go to the pool.
void extents_done(struct extents *extents);

#endif
