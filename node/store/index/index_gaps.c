// SPDX-License-Identifier: Apache-2.0
#include "node/store/index/index_gaps.h"

#include "base/check.h"
#include "node/store/index/index_name.h"

#include <stdlib.h>

// The number of gaps that end before the bound.
static uint32_t gaps_rank(const struct index_gaps *gaps, struct slice bound)
{
    uint32_t low = 0, high = gaps->count;

    while (low < high) {
        uint32_t middle = (low + high) / 2;

        if (slice_compare(gaps->items[middle]->high, bound) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static struct index_gap *gap_new(struct slice low, struct slice high, uint64_t used)
{
    struct index_gap *gap = memory_new(sizeof *gap + low.size + high.size);

    gap->low = slice_of(memcpy(gap->bytes, low.data, low.size), low.size);
    gap->high = slice_of(memcpy(gap->bytes + low.size, high.data, high.size), high.size);
    gap->used = used;
    return gap;
}

static size_t gap_bytes(const struct index_gap *gap)
{
    return sizeof(void *) + sizeof *gap + gap->low.size + gap->high.size;
}

static struct index_gap *gap_take(struct index_gaps *gaps, uint32_t at)
{
    struct index_gap *gap = gaps->items[at];

    gaps->count -= 1;
    gaps->bytes -= gap_bytes(gap);
    memmove(gaps->items + at, gaps->items + at + 1, (gaps->count - at) * sizeof(void *));
    return gap;
}

// Frees up to an eighth of the budget, from the gaps that have been idle for at least the average.
static void gaps_evict(struct index_gaps *gaps)
{
    uint64_t idle = 0;
    uint32_t kept = 0;

    for (uint32_t i = 0; i < gaps->count; i++)
        idle += gaps->uses - gaps->items[i]->used;
    for (uint32_t i = 0; i < gaps->count; i++) {
        struct index_gap *gap = gaps->items[i];

        if (gaps->bytes > INDEX_GAPS_BYTES / 8 * 7 &&
            gaps->uses - gap->used >= idle / gaps->count) {
            gaps->bytes -= gap_bytes(gap);
            free(gap);
        } else {
            gaps->items[kept++] = gap;
        }
    }
    gaps->count = kept;
}

static void gap_insert(struct index_gaps *gaps, struct index_gap *gap)
{
    uint32_t at;

    gaps->bytes += gap_bytes(gap);
    while (gaps->bytes > INDEX_GAPS_BYTES)
        gaps_evict(gaps);
    if (gaps->count == gaps->capacity) {
        gaps->capacity = 2 * gaps->capacity + 8;
        gaps->items = memory_grow(gaps->items, gaps->capacity * sizeof(void *));
    }
    at = gaps_rank(gaps, gap->low);
    check(at == gaps->count || slice_compare(gap->high, gaps->items[at]->low) < 0);
    memmove(gaps->items + at + 1, gaps->items + at, (gaps->count - at) * sizeof(void *));
    gaps->items[at] = gap;
    gaps->count += 1;
}

void index_gaps_clear(struct index_gaps *gaps)
{
    while (gaps->count)
        free(gaps->items[--gaps->count]);
    free(gaps->items);
    *gaps = (struct index_gaps){0};
}

const struct index_gap *index_gaps_find(struct index_gaps *gaps, struct slice bound)
{
    uint32_t at = gaps_rank(gaps, bound);

    if (at == gaps->count || slice_compare(gaps->items[at]->low, bound) > 0)
        return NULL;
    gaps->items[at]->used = ++gaps->uses;
    return gaps->items[at];
}

void index_gaps_add(struct index_gaps *gaps, struct slice low, struct slice high)
{
    const struct index_gap *first = index_gaps_find(gaps, low), *last = index_gaps_find(gaps, high);
    struct index_gap *gap =
        gap_new(first ? first->low : low, last ? last->high : high, ++gaps->uses);
    uint32_t at = gaps_rank(gaps, low);

    check(slice_compare(low, high) < 0);
    while (at < gaps->count && slice_compare(gaps->items[at]->low, gap->high) <= 0)
        free(gap_take(gaps, at));
    gap_insert(gaps, gap);
}

void index_gaps_split(struct index_gaps *gaps, struct slice name)
{
    struct slice below = index_name_below(name);
    uint32_t at = gaps_rank(gaps, name);
    struct index_gap *gap;

    if (at == gaps->count || slice_compare(gaps->items[at]->low, name) >= 0)
        return;
    gap = gap_take(gaps, at);
    if (slice_compare(gap->low, below) < 0)
        gap_insert(gaps, gap_new(gap->low, below, gap->used));
    if (slice_compare(name, gap->high) < 0)
        gap_insert(gaps, gap_new(name, gap->high, gap->used));
    free(gap);
}
