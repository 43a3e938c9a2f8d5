// SPDX-License-Identifier: Apache-2.0
#include "node/store/memory/extents.h"

#include "node/store/common/huge.h"

// A new one has room for so many like its first, so that little is left over at its end.
enum { PIECES_MIN = 8 };

// False: it is empty.
static bool pool_take(struct extent_pool *pool, struct extent *out)
{
    if (pool->spare.size == 0)
        return false;
    pool->spare.size -= sizeof *out;
    memcpy(out, pool->spare.data + pool->spare.size, sizeof *out);
    return true;
}

bool extent_pool_shrink(struct extent_pool *pool)
{
    struct extent extent;

    if (!pool_take(pool, &extent))
        return false;
    huge_free(extent.bytes, extent.size);
    return true;
}

void extent_pool_drain(struct extent_pool *pool)
{
    while (extent_pool_shrink(pool))
        continue;
    buffer_done(&pool->spare);
}

uint64_t extent_pool_bytes(const struct extent_pool *pool)
{
    const struct extent *spare = (const void *)pool->spare.data;
    uint64_t bytes = 0;

    for (size_t i = 0; i < pool->spare.size / sizeof *spare; i++)
        bytes += spare[i].size;
    return bytes;
}

// Spare ones that are too small go, as many as the new one stands for.
static struct extent extent_for(struct extent_pool *pool, size_t size)
{
    size_t wanted = (size * PIECES_MIN + HUGE_PAGE - 1) / HUGE_PAGE * HUGE_PAGE;
    struct extent extent;

    for (size_t gone = 0; gone < wanted && pool_take(pool, &extent); gone += extent.size) {
        if (extent.size >= wanted)
            return extent;
        huge_free(extent.bytes, extent.size);
    }
    return (struct extent){huge_new(wanted), wanted};
}

void *extents_alloc(struct extents *extents, size_t size)
{
    struct extent *left = &extents->left;

    if (size > left->size) {
        *left = extent_for(extents->pool, size);
        buffer_add(&extents->taken, left, sizeof *left);
    }
    left->bytes += size;
    left->size -= size;
    extents->used += size;
    return left->bytes - size;
}

void extents_done(struct extents *extents)
{
    buffer_add_slice(&extents->pool->spare, buffer_slice(&extents->taken));
    buffer_done(&extents->taken);
}
