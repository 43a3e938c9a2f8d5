// SPDX-License-Identifier: Apache-2.0
// Objects in tree order, from three sorted sources at once:
//
//     active  ──┐
//     frozen  ──┼─▶ the smallest key behind the last one; of equal keys the newest record
//     tree    ──┘
//
// Each step seeks anew from the last key, so nothing breaks when records change between steps, and
// no read transaction lives longer than a turn.
#include "node/store/read/walk.h"

#include "base/check.h"
#include "base/err.h"
#include "node/store/read/absence.h"
#include "node/store/read/lookup.h"
#include "node/store/read/read_state.h"

// The first key of a range that the tree has, in a shard that was not erased.
static int tree_key_next(struct store *store, enum tree_table table, const struct key_range *range,
                         uint8_t out[TREE_KEY_SIZE])
{
    struct slice record[2];
    int err;

    memcpy(out, range->first, TREE_KEY_SIZE);
    for (;;) {
        struct slice after = key_down(out) ? slice_of(out, TREE_KEY_SIZE) : (struct slice){0};

        err = store->tree->calls->next(store->tree, table, after, record);
        if (err)
            return err;
        check(record[0].size == TREE_KEY_SIZE);
        memcpy(out, record[0].data, TREE_KEY_SIZE);
        if (!range_has(range, out))
            return ERR_NOT_FOUND;
        if (!replica_of(store, out)->tree_void)
            return 0;
        // However much of it is still there: it is passed in one step.
        key_shard_last(key_tree_shard(out, store->shards), store->shards, out);
        if (!key_up(out))
            return ERR_NOT_FOUND;
    }
}

// As walk_key. Also finds the key's entry in the active and in the frozen memtable, or NULL.
static int walk_seek(struct store *store, enum tree_table table, const struct key_range *range,
                     uint8_t out[TREE_KEY_SIZE], struct memtable_entry *out_entries[2])
{
    struct memtable *const memtables[] = {store->active, store->frozen};
    int err = tree_key_next(store, table, range, out);

    out_entries[0] = out_entries[1] = NULL;
    for (int i = 0; i < 2 && memtables[i] && (!err || err == ERR_NOT_FOUND); i++) {
        struct memtable_entry *entry = out_entries[i] = memtable_next(memtables[i], range);

        check_slow(!entry || entry->erasures == replica_of(store, entry->tree_key)->erasures);
        if (!entry || (!err && tree_key_compare(entry->tree_key, out) >= 0))
            continue;
        memcpy(out, entry->tree_key, TREE_KEY_SIZE);
        err = 0;
    }
    for (int i = 0; i < 2; i++) {
        if (out_entries[i] && memcmp(out_entries[i]->tree_key, out, TREE_KEY_SIZE) != 0)
            out_entries[i] = NULL;
    }
    return err;
}

int walk_key(struct store *store, enum tree_table table, const struct key_range *range,
             uint8_t out[TREE_KEY_SIZE])
{
    struct memtable_entry *entries[2];

    return walk_seek(store, table, range, out, entries);
}

int walk_step(struct store *store, struct key_range *range, struct walk_item *out)
{
    struct memtable_entry *entries[2];
    int err = walk_seek(store, TREE_OBJECTS, range, out->tree_key, entries);

    if (err)
        return err;
    range_pass(range, out->tree_key);
    err = object_find_in(store, out->tree_key, entries, &out->found);
    out->damaged = err == ERR_DAMAGED;
    return out->damaged ? 0 : err;
}

// Deleted records stay in the memtable until a checkpoint. One is requested when walks have spent
// about as much on passing them as it will cost.
static void deleted_pass(struct store *store)
{
    enum { SKIPPED_MIN = 1 << 15 };
    struct read_state *reads = store->reads;

    if (store->frozen || reads->skipped_since != store->checkpoints)
        reads->skipped = 0;
    reads->skipped_since = store->checkpoints;
    if (++reads->skipped > SKIPPED_MIN + 2 * (uint64_t)memtable_keys(store->active))
        store->checkpoint.requested = true;
}

int walk_next(struct store *store, struct key_range *range, struct walk_item *out)
{
    int err;

    while (!(err = walk_step(store, range, out)) && !out->damaged && out->found.body.size == 0)
        deleted_pass(store);
    return err;
}

// ---------------------------------------------------------------- scan

// Reads on from the front of the range, and leaves in it what was looked at.
static int page_read(struct store *store, const struct store_scan *scan, struct key_range *range,
                     struct arena *arena, struct store_page *out)
{
    struct store_page page = {.items = arena_alloc(arena, scan->items_max * sizeof *page.items)};
    struct key_range left = *range;
    struct walk_item walk;
    size_t bytes = 0;
    int err;

    check(scan->items_max > 0);
    while (!(err = walk_next(store, &left, &walk))) {
        struct store_item *item = &page.items[page.count];

        if (page.count == scan->items_max || (page.count > 0 && bytes > scan->bytes_max))
            break;
        memcpy(page.reached, walk.tree_key, TREE_KEY_SIZE);
        if (walk.damaged || object_read(store, walk.tree_key, &walk.found, arena, item)) {
            page.has_corrupt = true;
            continue;
        }
        if (object_is_empty(&item->object))
            continue;
        object_widen(store, walk.tree_key, &item->object);
        bytes += object_page_bytes(&item->object);
        page.count += 1;
    }
    if (err && err != ERR_NOT_FOUND)
        return err;
    page.more = !err;
    if (page.more)
        memcpy(range->last, page.reached, TREE_KEY_SIZE);
    page.has_corrupt |= key_set_next(&store->damaged_keys, range) != NULL;
    *out = page;
    return 0;
}

static int range_scan(struct store *store, const struct store_scan *scan, struct key_range *range,
                      struct arena *arena, struct store_page *out)
{
    struct store_page page;
    int err;

    range_pass(range, scan->after);
    err = page_read(store, scan, range, arena, &page);
    if (!err)
        err = absence_check_range(store, range, &page.broken);
    if (!err)
        *out = page;
    return err;
}

int store_scan(struct store *store, const struct store_scan *scan, struct arena *arena,
               struct store_page *out)
{
    struct key_range range = shard_range(scan->shard, store->shards);

    check(scan->shard < store->shards);
    return range_scan(store, scan, &range, arena, out);
}

int store_scan_group(struct store *store, const struct store_scan *scan,
                     const uint8_t tree_key[TREE_KEY_SIZE], struct arena *arena,
                     struct store_page *out)
{
    struct key_range range = group_range(tree_key);

    check(scan->shard == key_tree_shard(tree_key, store->shards));
    return range_scan(store, scan, &range, arena, out);
}

int store_glance(struct store *store, const uint8_t tree_key[TREE_KEY_SIZE], struct arena *arena,
                 struct store_page *out)
{
    struct store_scan scan = {.items_max = STORE_GLANCE_ITEMS, .bytes_max = STORE_GLANCE_BYTES};
    struct key_range range = group_range(tree_key);

    return page_read(store, &scan, &range, arena, out);
}

// ---------------------------------------------------------------- records with a rest

// They are found without looking at those that have none: in the tree they are listed (TREE_RESTS),
// in the memtables marked.

// Entries of memtables looked at in one call.
enum { RESTS_STEPS = 4096 };

// True when the key has a rest now; its object then.
static bool rest_read(struct store *store, const uint8_t *tree_key, struct arena *arena,
                      struct store_item *out)
{
    struct lookup found;

    if (object_find(store, tree_key, &found) || found.body.size == 0 ||
        object_read(store, tree_key, &found, arena, out))
        return false;
    object_strip(&out->object, &replica_of(store, tree_key)->clock);
    return out->object.rest.count > 0;
}

int store_rests(struct store *store, const struct store_scan *scan, struct arena *arena,
                struct store_page *out)
{
    struct store_page page = {.items = arena_alloc(arena, scan->items_max * sizeof *page.items)};
    struct key_range left = shard_range(scan->shard, store->shards);
    size_t arena_max = arena->total + PAGE_MEMORY_MAX;
    int err = 0;

    check(scan->shard < store->shards && scan->items_max > 0);
    range_pass(&left, scan->after);
    for (uint32_t step = 0; step < RESTS_STEPS && page.count < scan->items_max; step++) {
        // A memtable's entry without a rest is a key like the others.
        err = walk_key(store, TREE_RESTS, &left, page.reached);
        if (err)
            break;
        range_pass(&left, page.reached);
        page.count += rest_read(store, page.reached, arena, &page.items[page.count]);
        if (arena->total > arena_max)
            break;
    }
    if (err && err != ERR_NOT_FOUND)
        return err;
    page.more = !err;
    *out = page;
    return 0;
}
