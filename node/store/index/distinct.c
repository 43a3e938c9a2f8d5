// SPDX-License-Identifier: Apache-2.0
// Scans the keys of a Redis database without reading all of their members, or the other buckets.
//
// A scan that passes mostly other buckets spends a part of that effort on building its bucket's map
// (index_map.h). A database that has the tree to itself therefore never pays for one.
#include "base/err.h"
#include "node/data/repair.h"
#include "node/data/typed.h"
#include "node/store/index/index_merge.h"
#include "node/store/read/absence.h"
#include "node/store/read/fetch.h"
#include "node/store/read/walk.h"

enum {
    LOOKS_MAX = 4096,  // records for one page
    FETCH_LOOKS = 16,  // between two tests whether the next records are cached
    CHECKS_MAX = 1024, // names of one group that a page compares
    CHECKS_CHEAP = 4,  // so few are not worth a cache entry
    FOREIGN_SHARE = 4  // records of other buckets that cost as much as one seek
};

struct scan {
    struct store *store;
    const struct store_distinct *ask;
    struct arena *arena;
    const struct index_map *map; // may be NULL
    struct key_range left;
    struct key_range stretch; // that has been read since the last seek
    uint32_t looks, stretch_looks;
    uint32_t foreign, values;
    size_t bytes, foreign_bytes;
    struct buffer items; // each a struct store_item
    struct store_page page;
};

// ---- the map ------------------------------------------------------------------------------------

// The index lacks corrupt records, and those that have only the context of a delete.
static const struct index_map *map_find(const struct store *store, const struct store_distinct *ask)
{
    const struct index_map *map = index_map_find(&store->index->maps, ask->bucket, store->now_ms);
    const struct replica *replica = &store->replicas[ask->scan.shard];

    if (replica->rests || replica->uncounted || replica->unlisted ||
        key_set_count(&store->damaged_keys) || key_set_count(&store->broken))
        return NULL;
    return map && map->is_complete ? map : NULL;
}

// Enters the group of a name into the map. Returns a bound that follows all names of the group.
static struct slice group_enter(const struct scan *scan, struct slice name)
{
    struct slice bucket, text, group, rest;
    uint8_t tree_key[TREE_KEY_SIZE];
    struct key key;

    index_name_read(name, &bucket, &text);
    if (group_decode(text, &group, &rest) || key_make(scan->ask->seed, 1, bucket, text, &key))
        return arena_copy(scan->arena, name);
    key_tree(&key, tree_key);
    index_maps_note(&scan->store->index->maps, &key, tree_key);
    return span_prefix_end(slice_of(name.data, name.size - 1 - rest.size), scan->arena);
}

static void map_build(const struct scan *scan, uint32_t groups)
{
    struct store *store = scan->store;
    struct index_map *map = index_map_take(&store->index->maps, scan->ask->bucket, store->now_ms);
    struct slice front = index_name_front(scan->arena, scan->ask->bucket, (struct slice){0});
    struct index_span span = {
        .after = map->after.size ? arena_copy(scan->arena, buffer_slice(&map->after)) : front,
        .before = span_prefix_end(front, scan->arena)};
    struct index_merge merge;

    // An error discards the index, and the map with it.
    if (map->is_complete || index_merge_begin(&merge, store, &span, scan->arena))
        return;
    index_relied_on(store);
    for (; merge.name.size && groups; groups--) {
        span.after = group_enter(scan, merge.name);
        if (index_merge_next(&merge) ||
            (merge.name.size && slice_compare(merge.name, span.after) < 0 &&
             index_merge_begin(&merge, store, &span, scan->arena)))
            return;
    }
    map->is_complete = !merge.name.size;
    map->after.size = 0;
    buffer_add_slice(&map->after, span.after);
}

// ---- the scan -----------------------------------------------------------------------------------

// Verifies that the tree hides nothing in the stretch, and begins the next one.
static int stretch_end(struct scan *scan)
{
    uint32_t broken = 0;
    int err = 0;

    if (scan->stretch_looks) {
        err = absence_check_range(scan->store, &scan->stretch, &broken);
        scan->page.has_corrupt |= key_set_next(&scan->store->damaged_keys, &scan->stretch) != NULL;
    }
    scan->page.broken += broken;
    scan->stretch = scan->left;
    scan->stretch_looks = 0;
    return err;
}

// The coordinator decides this again, so an unreadable register does no harm here.
static bool has_value(const struct scan *scan, const struct store_item *item)
{
    struct key key = key_of_tree(item->tree_key, scan->store->shards);
    struct lifetime lifetime = {0};
    struct typed_view view;
    struct object left;

    key.bucket = item->bucket;
    key.key = item->key;
    if (record_is_member(key.bucket, key.key))
        (void)lifetime_load(scan->store, &key, scan->arena, &lifetime);
    left = lifetime_surviving(scan->arena, &lifetime, &item->object, scan->ask->wall_ms);
    typed_view(left.versions, left.count, &view);
    return view.kind != TYPED_NOTHING;
}

static void item_add(struct scan *scan, const struct store_item *item)
{
    buffer_add(&scan->items, item, sizeof *item);
    scan->page.count += 1;
    scan->bytes += item->key.size + object_page_bytes(&item->object);
}

// Returns false if another group has the same hash, or if finding out would wait for the disk. Each
// scan compares one more page of a large group, and skips the rest.
static bool may_skip_group(struct scan *scan, const struct store_item *item)
{
    struct index_maps *maps = &scan->store->index->maps;
    struct key key = {.bucket = item->bucket, .key = item->key};
    struct group_check progress = group_check_find(maps, &key, item->tree_key);
    struct key_range left = group_range(item->tree_key);
    size_t bytes = 0, bytes_max = scan->ask->scan.bytes_max;
    bool was_cached = progress.next > 0, is_alone = true;
    uint32_t looks = 0;

    bytes_put_u64_big(left.first + TREE_KEY_SIZE / 2, progress.next);
    for (; is_alone && progress.next < UINT64_MAX && looks < CHECKS_MAX && bytes <= bytes_max;
         looks++) {
        struct walk_item walk;
        int err =
            looks % FETCH_LOOKS == 0 && fetch_range(scan->store, &left, FETCH_LOOKS, bytes_max)
                ? ERR_AGAIN
                : walk_next(scan->store, &left, &walk);

        if (err == ERR_NOT_FOUND) {
            progress.next = UINT64_MAX;
        } else if (err || walk.damaged || !object_record_names(walk.found.body, &key).size ||
                   (key_is_named(&key) && group_fingerprint(&key) != progress.name)) {
            is_alone = false;
        } else {
            progress.next = bytes_u64_big(walk.tree_key + TREE_KEY_SIZE / 2);
            progress.next += progress.next < UINT64_MAX;
            bytes += walk.found.body.size;
        }
    }
    if (was_cached || looks > CHECKS_CHEAP || bytes > bytes_max)
        group_check_save(maps, progress);
    scan->looks += looks;
    scan->foreign_bytes += bytes;
    return is_alone;
}

static int record_take(struct scan *scan, struct walk_item *walk)
{
    struct key_range group = group_range(walk->tree_key);
    struct store_item item;
    struct key key;

    if (!walk->damaged && object_record_names(walk->found.body, &key).size &&
        !slice_equal(key.bucket, scan->ask->bucket)) {
        scan->foreign += 1;
        scan->foreign_bytes += walk->found.body.size;
        return 0;
    }
    if (walk->damaged ||
        object_read(scan->store, walk->tree_key, &walk->found, scan->arena, &item)) {
        scan->page.has_corrupt = true;
        return 0;
    }
    if (object_is_empty(&item.object) || record_is_lifetime(item.bucket, item.key))
        return 0;
    object_widen(scan->store, item.tree_key, &item.object);
    item_add(scan, &item);
    if (!has_value(scan, &item))
        return 0;
    scan->values += 1;
    if (!record_is_member(item.bucket, item.key) || !may_skip_group(scan, &item))
        return 0;
    item_add(scan, &(struct store_item){0});
    range_pass(&scan->left, group.last);
    return stretch_end(scan);
}

// A page also ends before records that are not cached. The next request waits for them.
static bool is_full(const struct scan *scan)
{
    const struct store_scan *limits = &scan->ask->scan;

    return scan->values == limits->items_max || scan->page.count + 2 > PAGE_ITEMS_MAX ||
           scan->bytes > limits->bytes_max || scan->looks >= LOOKS_MAX ||
           scan->foreign_bytes > PAGE_MEMORY_MAX ||
           (scan->looks && scan->stretch_looks % FETCH_LOOKS == 0 &&
            fetch_range(scan->store, &scan->left, FETCH_LOOKS, limits->bytes_max));
}

// ERR_NOT_FOUND at the end of the shard or the page.
static int step(struct scan *scan)
{
    struct walk_item walk;
    int err = scan->map && index_map_skip(scan->map, &scan->left) ? stretch_end(scan) : 0;

    if (err || range_is_empty(&scan->left))
        return err ? err : ERR_NOT_FOUND;
    scan->page.more = is_full(scan);
    if (scan->page.more)
        return ERR_NOT_FOUND;
    scan->looks += 1;
    scan->stretch_looks += 1;
    memcpy(scan->stretch.last, scan->left.last, TREE_KEY_SIZE);
    err = walk_next(scan->store, &scan->left, &walk);
    if (err)
        return err;
    memcpy(scan->stretch.last, walk.tree_key, TREE_KEY_SIZE);
    return record_take(scan, &walk);
}

int store_scan_distinct(struct store *store, const struct store_distinct *ask, struct arena *arena,
                        struct store_page *out)
{
    struct scan scan = {.store = store,
                        .ask = ask,
                        .arena = arena,
                        .map = map_find(store, ask),
                        .left = shard_range(ask->scan.shard, store->shards)};
    int err;

    if (ask->scan.after && range_has(&scan.left, ask->scan.after))
        range_pass(&scan.left, ask->scan.after);
    scan.stretch = scan.left;
    while (!(err = step(&scan)))
        ;
    if (err == ERR_NOT_FOUND)
        err = stretch_end(&scan);
    memcpy(scan.page.reached, scan.left.first, TREE_KEY_SIZE);
    (void)key_down(scan.page.reached);
    scan.page.items = arena_alloc(arena, scan.items.size);
    if (scan.items.size)
        memcpy(scan.page.items, scan.items.data, scan.items.size);
    buffer_done(&scan.items);
    if (err)
        return err;
    if (scan.foreign / FOREIGN_SHARE > scan.values && store->index->state == INDEX_WHOLE)
        map_build(&scan, scan.foreign / FOREIGN_SHARE);
    *out = scan.page;
    return 0;
}
