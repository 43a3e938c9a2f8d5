// SPDX-License-Identifier: Apache-2.0
// What the files behind saying.h draw with.
#ifndef TESTS_LIB_SAYING_DICE_H
#define TESTS_LIB_SAYING_DICE_H

#include "tests/lib/saying.h"

static inline uint32_t below(struct saying *saying, uint32_t bound)
{
    return (uint32_t)rng_below(&saying->rng, bound);
}

static inline bool coin(struct saying *saying)
{
    return below(saying, 2);
}

// Small, large and extreme numbers alike.
static inline uint64_t number(struct saying *saying)
{
    return rng_u64(&saying->rng) >> below(saying, 64);
}

static inline struct slice key_bytes(struct saying *saying, size_t size_max)
{
    struct slice key = saying_bytes(saying, size_max - 1);

    return key.size ? key : slice_of("k", 1);
}

struct version *saying_versions(struct saying *saying, uint32_t count);

#endif
