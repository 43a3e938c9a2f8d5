// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/dynamo/pages.h"

#include "node/data/group.h"
#include "sim/cluster/world/host.h"

#include <inttypes.h>
#include <stdlib.h>

enum { SHARD_ITEMS_MAX = 1024, PAGE_ITEMS_MOST = 6 };

struct row {
    struct slice position; // first, for sorting
    const struct store_item *item;
};

static int row_order(const void *a, const void *b)
{
    return slice_compare(*(const struct slice *)a, *(const struct slice *)b);
}

// The group of a key, as the key of its record with the empty rest.
static struct slice group_of(struct slice key)
{
    struct slice group, rest = {0};

    (void)group_decode(key, &group, &rest);
    return slice_of(key.data, key.size - rest.size);
}

// The records with versions of the range's group or table, in ascending order.
static uint32_t rows_collect(const struct store_range *range, const struct store_page *all,
                             struct arena *arena, struct row *out)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < all->count; i++) {
        const struct store_item *item = &all->items[i];
        struct key key = key_of_tree(item->tree_key, 1);
        size_t before = range->group.size;

        if (!item->object.count || !slice_equal(item->bucket, range->bucket) ||
            (before && !slice_equal(group_of(item->key), range->group)))
            continue;
        key.key = item->key;
        out[count].item = item;
        out[count++].position = before ? slice_of(key.key.data + before, key.key.size - before)
                                       : span_table_position(&key, arena);
    }
    qsort(out, count, sizeof *out, row_order);
    return count;
}

// A table's span must lie within the shard, so it ends no later than just after its last record.
static struct key_span span_draw(const struct store_range *range, const struct row *rows,
                                 uint32_t count, struct rng *rng, struct arena *arena)
{
    struct key_span span = {.reverse = range->group.size && rng_below(rng, 2)};

    if (!range->group.size) {
        span.from = slice_of(rows[0].position.data, SPAN_HALF);
        span.to = span_cursor(&span, rows[count - 1].position, arena);
    }
    if (rng_below(rng, 3) == 0)
        span.from = rows[rng_below(rng, count)].position;
    if (rng_below(rng, 3) == 0)
        span.to = rows[rng_below(rng, count)].position;
    return span;
}

static bool is_same(const struct store_item *a, const struct store_item *b)
{
    return slice_equal(a->key, b->key) && object_same_versions(&a->object, &b->object) &&
           clock_equal(&a->object.rest, &b->object.rest);
}

static bool page_matches(const struct store_range *range, const struct store_page *page,
                         const struct row *rows, uint32_t count)
{
    uint32_t at = 0;

    for (uint32_t i = 0; i < count; i++) {
        const struct row *row = &rows[range->span.reverse ? count - 1 - i : i];

        if (!span_has(&range->span, row->position))
            continue;
        if (at == page->count)
            return page->more && at == range->items_max;
        if (!is_same(row->item, &page->items[at++]))
            return false;
    }
    return at == page->count;
}

// False if the two pages differ. Corrupt records fail both kinds of read.
static bool shard_compare(struct store *store, struct store_range *range, struct rng *rng,
                          struct arena *arena)
{
    struct store_scan scan = {range->shard, NULL, SHARD_ITEMS_MAX, SIZE_MAX};
    const struct store_item *chosen;
    struct store_page all, page;
    struct row *rows;
    uint32_t count;

    if (store_scan(store, &scan, arena, &all) || all.more || !all.count)
        return true;
    chosen = &all.items[rng_below(rng, all.count)];
    if (!chosen->object.count || !bucket_is_table(chosen->bucket))
        return true;
    range->bucket = chosen->bucket;
    range->group = rng_below(rng, 2) ? group_of(chosen->key) : (struct slice){0};
    rows = arena_alloc(arena, all.count * sizeof *rows);
    count = rows_collect(range, &all, arena, rows);
    range->span = span_draw(range, rows, count, rng, arena);
    return store_range(store, range, arena, &page) || page_matches(range, &page, rows, count);
}

void pages_compare(const struct frontend_setup *setup, uint32_t node, struct rng *rng)
{
    const struct topology *topology = node_topology(host_node(setup->sim, node));
    struct store *store = host_store(setup->sim, node);
    struct store_range range = {.bytes_max = SIZE_MAX};
    struct arena arena = {0};

    if (!topology || !store_shards(store))
        return;
    range.seed = topology->seed;
    range.shard = (uint32_t)rng_below(rng, store_shards(store));
    range.items_max = 1 + (uint32_t)rng_below(rng, PAGE_ITEMS_MOST);
    if (!shard_compare(store, &range, rng, &arena))
        verdict_add(setup->verdict, VERDICT_DYNAMO,
                    "n%" PRIu32 ": a page of shard %" PRIu32
                    " by index differs from the page by full read",
                    node + 1, range.shard);
    arena_done(&arena);
}
