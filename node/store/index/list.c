// SPDX-License-Identifier: Apache-2.0
// Pages of objects in the order of the index: the keys of a bucket, and spans of typed buckets. The
// index only proposes names. A key exists if its object does.
#include "base/err.h"
#include "node/data/sorted/score.h"
#include "node/store/index/index_merge.h"
#include "node/store/read/lookup.h"
#include "node/store/read/sums.h"

enum {
    LOOKS_MAX = 4096,       // names in one listing; deleted names in one page of a span
    LARGE_BYTES = 16 << 20, // of a data file that does not fit into the processor's cache
    GAP_MIN = 8,            // consecutive deleted names that are worth remembering
    PURGE_GAPS = 512,
    DELETED_MAX = 256 // a page that skips more deleted names has them purged
};

static struct slice joined(struct arena *arena, struct slice a, struct slice b)
{
    uint8_t *both = arena_alloc(arena, a.size + b.size);

    memcpy(both, a.data, a.size);
    if (b.size)
        memcpy(both + a.size, b.data, b.size);
    return slice_of(both, a.size + b.size);
}

// Reads the object of the current name. Its bucket is empty if there is no record.
// `*out_is_used` is false if the object has no version, or none with this alias.
static int name_read(const struct index_merge *merge, uint64_t seed, struct arena *arena,
                     struct store_item *out, bool *out_is_used)
{
    bool is_alias = index_name_is_alias(merge->name);
    struct store *store = merge->store;
    struct slice bucket, text;
    struct lookup found;
    struct key key;
    int err;

    index_name_read(merge->name, &bucket, &text);
    out->bucket = (struct slice){0};
    err = key_make(seed, store->shards, bucket, alias_resolve(arena, bucket, text), &key);
    if (!err)
        err = object_of_key(store, &key, &found, arena, out);
    if (err)
        return err;
    *out_is_used = is_alias ? aliases_have(aliases_of(arena, bucket, key.key, &out->object), text)
                            : out->object.count > 0;
    if ((is_alias ? !*out_is_used : found.body.size == 0) && !merge->gone)
        index_stale(store, merge->name);
    return 0;
}

// ---------------------------------------------------------------- the keys of a bucket

// A place in the listing: longer than a tree key, which is one in the order of hashes.
static struct slice place_read(struct slice place)
{
    return place.size > TREE_KEY_SIZE
               ? slice_of(place.data + TREE_KEY_SIZE, place.size - TREE_KEY_SIZE)
               : (struct slice){0};
}

static struct slice later(struct slice a, struct slice b)
{
    return slice_compare(a, b) < 0 ? b : a;
}

static struct index_span list_span(const struct store_list *ask, struct arena *arena)
{
    struct slice front = index_name_front(arena, ask->bucket, ask->prefix);
    struct slice behind = index_name_front(arena, ask->bucket, ask->behind);

    behind.size += 1; // its whole name
    return (struct index_span){.after = later(later(place_read(ask->after), front), behind),
                               .before = span_prefix_end(front, arena)};
}

// Corrupt records are left out: their shard reports them.
int store_list(struct store *store, const struct store_list *ask, struct arena *arena,
               struct store_listed *out)
{
    struct store_listed page = {.items = arena_alloc(arena, ask->items_max * sizeof *page.items)};
    uint8_t *place = memset(arena_alloc(arena, STORE_PLACE_MAX), 0, TREE_KEY_SIZE);
    struct index_span span = list_span(ask, arena);
    struct index_merge merge;
    size_t arena_max = arena->total + PAGE_MEMORY_MAX;
    uint32_t looks = 0;
    int err = index_merge_begin(&merge, store, &span, arena);

    page.after = slice_of(place, TREE_KEY_SIZE);
    for (; !err && merge.name.size; err = index_merge_next(&merge)) {
        struct store_item *item = &page.items[page.count];
        bool is_used;

        page.more = page.count == ask->items_max || looks == LOOKS_MAX ||
                    (looks && arena->total > arena_max);
        if (page.more)
            break;
        looks += 1;
        memcpy(place + TREE_KEY_SIZE, merge.name.data, merge.name.size);
        page.after.size = TREE_KEY_SIZE + merge.name.size;
        err = merge.gone ? ERR_NOT_FOUND : name_read(&merge, ask->seed, arena, item, &is_used);
        if (err == ERR_IO)
            return err;
        page.count += !err && is_used;
    }
    if (looks - page.count > DELETED_MAX)
        index_purge(store);
    if (!err)
        *out = page;
    return err;
}

// ---------------------------------------------------------------- a span

// A name is a position followed by 0: it sorts after that position and before every later name.
static struct index_span range_span(const struct store_range *ask, struct arena *arena)
{
    struct slice front = index_name_front(arena, ask->bucket, ask->group);

    if (!ask->group.size || ask->by_score)
        front = joined(arena, slice_of("", 1), front);
    return (struct index_span){
        .after = joined(arena, front, ask->span.from),
        .before = ask->span.to.size
                      ? joined(arena, joined(arena, front, ask->span.to), slice_of("", 1))
                      : span_prefix_end(front, arena),
        .reverse = ask->span.reverse,
        .skips_gaps =
            ask->by_score || (bucket_class_of(ask->bucket)->has_kinds && ask->span.from.size &&
                              ask->span.from.data[0] == GROUP_SORTED)};
}

// The name of a corrupt or hidden record may never have reached the index.
bool index_range_is_damaged(const struct store *store, const struct store_range *ask)
{
    struct key_range keys = shard_range(ask->shard, store->shards);
    uint8_t tree_key[TREE_KEY_SIZE];
    struct sum_range block;
    struct key key;

    if (store->replicas[ask->shard].unlisted)
        return true;
    if (!key_set_count(&store->damaged_keys) && !key_set_count(&store->broken))
        return false;
    if (ask->group.size && key_make(ask->seed, store->shards, ask->bucket, ask->group, &key) == 0) {
        key_tree(&key, tree_key);
        keys = group_range(tree_key);
    }
    if (key_set_next(&store->damaged_keys, &keys))
        return true;
    sums_find(store->sums, keys.first, &block);
    memcpy(keys.first, block.keys.first, TREE_KEY_SIZE);
    return key_set_next(&store->broken, &keys);
}

static int range_add(const struct index_merge *merge, const struct store_range *ask,
                     struct arena *arena, struct store_item *out, bool *out_is_used)
{
    int err = name_read(merge, ask->seed, arena, out, out_is_used);

    if (err)
        return err;
    if (!out->bucket.size || ask->by_score)
        index_name_read(arena_copy(arena, merge->name), &out->bucket, &out->key);
    object_widen(merge->store, out->tree_key, &out->object);
    return 0;
}

// The deleted names that a read has passed since the last name in use, as the bounds of a gap.
struct trail {
    struct slice start, end;
    uint32_t names;
    uint32_t gaps; // that the merge had skipped before
};

static void trail_end(const struct trail *trail, const struct index_merge *merge)
{
    bool reverse = merge->span.reverse;

    if (trail->names >= (merge->gaps > trail->gaps ? 1 : GAP_MIN))
        index_gaps_add(&merge->store->index->gaps, reverse ? trail->end : trail->start,
                       reverse ? trail->start : trail->end);
}

static void trail_follow(struct trail *trail, const struct index_merge *merge, bool is_used)
{
    struct slice passed =
        arena_copy(merge->arena, merge->span.reverse ? index_name_below(merge->name) : merge->name);

    if (is_used) {
        trail_end(trail, merge);
        *trail = (struct trail){.start = passed, .gaps = merge->gaps};
    } else {
        trail->end = passed;
        trail->names += 1;
    }
}

// The records of a page are scattered over the tree. Searching for them together overlaps the waits
// for memory.
static void records_expect(struct store *store, const struct index_span *span,
                           const struct store_range *ask, struct arena *arena)
{
    uint8_t tree_keys[STORE_EXPECT_MAX][TREE_KEY_SIZE];
    struct index_merge merge;
    size_t count = 0;
    int err = index_merge_begin(&merge, store, span, arena);

    for (; !err && merge.name.size && count < STORE_EXPECT_MAX && count < ask->items_max; count++) {
        struct slice bucket, text;
        struct key key;

        index_name_read(merge.name, &bucket, &text);
        if (key_make(ask->seed, store->shards, bucket, alias_resolve(arena, bucket, text), &key))
            break;
        key_tree(&key, tree_keys[count]);
        err = index_merge_next(&merge);
    }
    store->tree->calls->expect(store->tree, tree_keys, count);
}

int store_range(struct store *store, const struct store_range *ask, struct arena *arena,
                struct store_page *out)
{
    struct store_page page = {.items = arena_alloc(arena, ask->items_max * sizeof *page.items)};
    struct index_span span = range_span(ask, arena);
    struct index_merge merge;
    struct trail trail = {.start = span.reverse ? index_name_below(span.before) : span.after};
    uint32_t deleted = 0;
    size_t bytes = 0;
    int err;

    if (span.skips_gaps && ask->items_max > 2 && store->tree_bytes > LARGE_BYTES &&
        !store_cache(store)->is_partial)
        records_expect(store, &span, ask, arena);
    err = index_merge_begin(&merge, store, &span, arena);
    if (!err && index_range_is_damaged(store, ask))
        return ERR_DAMAGED;
    index_relied_on(store);
    for (; !err && merge.name.size; err = index_merge_next(&merge)) {
        struct store_item *item = &page.items[page.count];
        bool is_last = deleted == LOOKS_MAX, is_used = false;

        page.more = page.count == ask->items_max || bytes > ask->bytes_max || deleted > LOOKS_MAX;
        if (page.more)
            break;
        err = merge.gone && !is_last ? 0 : range_add(&merge, ask, arena, item, &is_used);
        if (err)
            break;
        if (span.skips_gaps)
            trail_follow(&trail, &merge, is_used);
        deleted += !is_used;
        page.count += is_used || is_last;
        bytes += is_used ? item->key.size + object_page_bytes(&item->object) : 0;
    }
    if (!err)
        trail_end(&trail, &merge);
    // A purge rewrites the whole index, which is needless while a few gaps cover the names.
    if (deleted > DELETED_MAX && (!span.skips_gaps || store->index->gaps.count >= PURGE_GAPS))
        index_purge(store);
    if (!err)
        *out = page;
    return err;
}

// ---------------------------------------------------------------- uncached pages

// For the objects of the first names of a span. Only the seed and the limits of `ask` are used.
static uint64_t names_fetch(struct store *store, const struct index_span *span,
                            const struct store_range *ask, struct arena *arena)
{
    struct index_merge merge;
    uint64_t ticket = 0;
    uint32_t count = 0;
    size_t bytes = 0;
    int err = index_merge_begin(&merge, store, span, arena);

    for (uint32_t looks = 0; !err && merge.name.size && looks < LOOKS_MAX; looks++) {
        struct slice bucket, text;
        struct key key;
        size_t size;

        index_name_read(merge.name, &bucket, &text);
        text = alias_resolve(arena, bucket, text);
        if (!merge.gone && key_make(ask->seed, store->shards, bucket, text, &key) == 0) {
            ticket = ticket_join(ticket, store_fetch_item(store, &key, &size));
            count += 1;
            bytes += size;
        }
        if (count == ask->items_max || bytes > ask->bytes_max)
            break;
        err = index_merge_next(&merge);
    }
    return ticket;
}

uint64_t store_fetch_list(struct store *store, const struct store_list *ask, struct arena *arena)
{
    const struct store_range limits = {
        .seed = ask->seed, .items_max = ask->items_max, .bytes_max = SIZE_MAX};
    struct index_span span = list_span(ask, arena);

    return names_fetch(store, &span, &limits, arena);
}

uint64_t store_fetch_range(struct store *store, const struct store_range *ask, struct arena *arena)
{
    struct index_span span = range_span(ask, arena);

    return names_fetch(store, &span, ask, arena);
}
