// SPDX-License-Identifier: Apache-2.0
#include "node/data/expiry/deadline_histogram.h"

#include <sys/param.h>

enum { TICK_MS = 256, PRECISION_BITS = 8 };

static uint32_t slot_of(uint64_t time_ms)
{
    uint64_t ticks = time_ms / TICK_MS;
    uint32_t shift = 63 - (uint32_t)__builtin_clzll(ticks >> PRECISION_BITS | 1);

    return (shift << PRECISION_BITS) + (uint32_t)(ticks >> shift);
}

void deadline_histogram_add(struct deadline_histogram *histogram, uint64_t deadline_ms,
                            int64_t bytes)
{
    for (uint32_t i = slot_of(deadline_ms); i < DEADLINE_SLOTS; i |= i + 1)
        histogram->sums[i] += bytes;
}

int64_t deadline_histogram_sum(const struct deadline_histogram *histogram, uint64_t time_ms)
{
    int64_t bytes = 0;

    for (uint32_t end = MIN(slot_of(time_ms) + 1, DEADLINE_SLOTS); end; end &= end - 1)
        bytes += histogram->sums[end - 1];
    return bytes;
}
