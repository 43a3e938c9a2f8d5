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

static struct index_gap *gap_take(struct index_gaps *gaps, uint32_t at)
{
    struct index_gap *gap = gaps->items[at];

    gaps->count -= 1;
    memmove(gaps->items + at, gaps->items + at + 1, (gaps->count - at) * sizeof(void *));
    return gap;
}

static void gap_insert(struct index_gaps *gaps, struct index_gap *gap)
{
    uint32_t at = 0;

    if (gaps->count == INDEX_GAPS_MAX) {
        for (uint32_t i = 1; i < gaps->count; i++)
            at = gaps->items[i]->used < gaps->items[at]->used ? i : at;
        free(gap_take(gaps, at));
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
