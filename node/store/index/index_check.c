// SPDX-License-Identifier: Apache-2.0
// Ordered reads miss a key whose name the index lacks. A slow pass over all objects looks for such
// keys in typed buckets, and has the index rebuilt if it finds one. It runs at most once in
// `recount_ms`, and only if an ordered read has used the index since the last pass began.
#include "base/err.h"
#include "node/data/group.h"
#include "node/data/sorted/score.h"
#include "node/store/index/index_merge.h"
#include "node/store/read/count.h"
#include "node/store/read/fetch.h"
#include "node/store/read/lookup.h"
#include "node/store/read/walk.h"

// Looking a name up takes a seek in every run, which costs as much as reading several records.
enum { NAME_COST = 8 };

static void name_check(struct store *store, struct slice name)
{
    struct index_span span = {.after = slice_of(name.data, name.size - 1)};
    struct index_merge merge;

    if (index_merge_begin(&merge, store, &span, &store->arena) == 0 &&
        (merge.gone || !slice_equal(merge.name, name)))
        index_give_up(store);
}

// Checks the next object and returns the cost.
static uint32_t object_check(struct store *store)
{
    struct index_check *check = &store->index->check;
    struct slice names[INDEX_NAMES];
    struct store_item item;
    struct walk_item walk;
    struct aliases aliases;
    size_t count;

    check->is_running = walk_step(store, &check->left, &walk) == 0;
    if (!check->is_running || walk.damaged || !walk.found.body.size ||
        object_read(store, walk.tree_key, &walk.found, &store->arena, &item) ||
        !item.object.count || !bucket_is_typed(item.bucket))
        return 1;
    count = index_names_of(&store->arena, item.bucket, item.key, walk.tree_key, names);
    for (size_t i = 0; i < count; i++)
        name_check(store, names[i]);
    aliases = aliases_of(&store->arena, item.bucket, item.key, &item.object);
    for (uint32_t i = 0; i < aliases.count; i++)
        name_check(store, index_name_of_alias(&store->arena, item.bucket, aliases.keys[i]));
    return NAME_COST;
}

void index_check_turn(struct store *store)
{
    struct index_check *check = &store->index->check;
    struct pass_reads *reads = &store->passes->each[PASS_INDEX_CHECK].reads;
    struct pass_step step;
    uint32_t done = 0;

    if (index_check_due(store) > store->now_ms)
        return;
    if (!check->is_running) {
        *check = (struct index_check){.is_running = true, .left = shard_range(0, 1)};
        count_begin_pass(store, PASS_INDEX_CHECK);
        reads->is_routine = true;
    }
    step = passes_next(store->passes, PASS_INDEX_CHECK, store->now_ms);
    if (fetch_step(store, reads, &check->left, step.work, PASS_BYTES_MAX)) {
        for (uint32_t cost = 0; cost < step.work && check->is_running; done++)
            cost += object_check(store);
        arena_reset(&store->arena);
    }
    passes_advance(store->passes, PASS_INDEX_CHECK, done);
    check->due_ms = store->now_ms + step.interval_ms;
    if (!check->is_running) {
        passes_end(store->passes, PASS_INDEX_CHECK);
        check->due_ms = store->passes->each[PASS_INDEX_CHECK].began_ms + store->settings.recount_ms;
    }
}

uint64_t index_check_due(const struct store *store)
{
    const struct index_check *check = &store->index->check;

    return store->index->state == INDEX_WHOLE && (check->is_running || check->is_wanted)
               ? check->due_ms
               : UINT64_MAX;
}
