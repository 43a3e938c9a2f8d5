// SPDX-License-Identifier: Apache-2.0
// A tree that hides records for good: the store says what it cannot answer for, and is as before
// once others have told it.
#include "base/err.h"
#include "node/store/read/lookup.h"
#include "node/store/read/sums.h"
#include "tests/lib/store_random.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void tree_key_of(const struct world *world, uint32_t key, uint8_t out[TREE_KEY_SIZE])
{
    key_tree(&world->model->keys[key], out);
}

static uint32_t records_hide(struct world *world)
{
    uint8_t first[TREE_KEY_SIZE];
    uint8_t last[TREE_KEY_SIZE];

    tree_key_of(world, (uint32_t)random_below(world, MODEL_KEYS), first);
    tree_key_of(world, (uint32_t)random_below(world, MODEL_KEYS), last);
    if (random_below(world, 2) || memcmp(first, last, TREE_KEY_SIZE) > 0)
        memcpy(last, first, TREE_KEY_SIZE);
    return tree_memory_hide(world->tree, slice_of(first, TREE_KEY_SIZE),
                            slice_of(last, TREE_KEY_SIZE));
}

// What the model has of a key.
static struct object truth_of(struct world *world, uint32_t key)
{
    static struct model_set rest;
    const struct model_object *from = &world->model->objects[key];
    struct version *versions = arena_alloc(&world->arena, (from->count + 1) * sizeof *versions);
    struct object object = {versions, from->count, {0}};

    for (uint32_t i = 0; i < from->count; i++) {
        const struct model_version *version = &from->versions[i];
        uint8_t *value = arena_alloc(&world->arena, version->size + 1);

        model_value(version->dot, version->size, value);
        versions[i] = (struct version){version->dot, version->dot.counter, version->expires_ms,
                                       .value = slice_of(value, version->size)};
    }
    for (uint32_t i = 1; i < from->count; i++) {
        for (uint32_t at = i; at > 0 && dot_compare(versions[at].dot, versions[at - 1].dot) < 0;
             at--) {
            struct version moved = versions[at];

            versions[at] = versions[at - 1];
            versions[at - 1] = moved;
        }
    }
    // Without what fills say: that the store knows by itself.
    rest.count = 0;
    for (uint32_t i = 0; i < from->rest.count; i++) {
        if (model_rest_has(world->model, key, from->rest.dots[i]))
            set_add(&rest, from->rest.dots[i]);
    }
    random_clock(world, &rest, &object.rest);
    return object;
}

// Nothing wrong is told: what is there, or that it is not known.
static uint32_t answers_check(struct world *world)
{
    uint32_t damaged = 0;

    for (uint32_t key = 0; key < MODEL_KEYS; key++) {
        struct store_view view;
        int err = store_read(world->store, &world->model->keys[key], &world->arena, &view);

        assert_true(!err || err == ERR_DAMAGED);
        if (!err)
            random_compare_object(world, key, &view.object);
        damaged += err != 0;
    }
    return damaged;
}

// A page for a fill has all that it passed, or says that it has not.
static void pages_check(struct world *world)
{
    for (uint32_t shard = 0; shard < world->model->shards; shard++) {
        struct store_scan scan = {shard, NULL, MODEL_KEYS, 1 << 20};
        struct clock none = clock_in(&world->arena);
        struct store_ask ask = {shard, &none, NULL, MODEL_KEYS + 1, 1 << 20, NULL};
        struct store_effects effects;
        struct store_page page;
        uint32_t want = 0;
        uint32_t have = 0;

        assert_int_equal(store_scan(world->store, &scan, &world->arena, &page), 0);
        assert_int_equal(store_fill_page(world->store, &ask, &world->arena, &effects), 0);
        for (uint32_t key = 0; key < MODEL_KEYS; key++)
            want += world->model->keys[key].shard == shard && world->model->objects[key].count > 0;
        for (uint32_t i = 0; i < effects.count; i++)
            have += effects.items[i].item.object.count > 0;
        assert_true(have == want || effects.unknown || effects.below_floor);
        for (uint32_t i = have = 0; i < page.count; i++)
            have += page.items[i].object.count > 0;
        assert_true(have == want || page.broken || key_set_count(&world->store->damaged_keys));
    }
}

static bool is_behind(const struct store *store)
{
    return store->frozen || store_end(store) > store->covered || memtable_keys(store->active) ||
           sums_behind(store);
}

static void turn(struct world *world)
{
    assert_int_equal(store_flush(world->store), 0);
    store_turn_end(world->store, world->now_ms += 10);
    tree_memory_complete(world->tree);
    disk_memory_complete(world->disk, 10);
    assert_int_equal(store_poll(world->store), 0);
    arena_reset(&world->arena);
}

static void key_fix(struct world *world, uint32_t key)
{
    struct object truth = truth_of(world, key);
    uint64_t position;
    int err = store_rebuild(world->store, &world->model->keys[key], &truth, &position);

    assert_true(!err || err == ERR_OVERLOADED || err == ERR_DISK_FULL);
}

// Keys at which dots of the other half of a shard are noted: nobody has anything there.
static void voids_fix(struct world *world, uint32_t shard)
{
    struct object nothing = {.rest = clock_in(&world->arena)};
    uint8_t tree_key[TREE_KEY_SIZE];
    const uint8_t *after = NULL;
    uint64_t position;

    while (store_unknown_next(world->store, shard, after, tree_key)) {
        struct key key = key_of_tree(tree_key, world->model->shards);
        bool known = false;

        for (uint32_t i = 0; i < MODEL_KEYS; i++)
            known |= world->model->keys[i].low == key.low;
        if (!known)
            (void)store_rebuild(world->store, &key, &nothing, &position);
        after = tree_key;
    }
}

// As the machine does it, one block at a time; turns go by meanwhile.
static void block_fix(struct world *world, const struct store_broken *broken)
{
    for (uint32_t key = 0; key < MODEL_KEYS; key++) {
        uint8_t tree_key[TREE_KEY_SIZE];

        tree_key_of(world, key, tree_key);
        if (memcmp(tree_key, broken->first, TREE_KEY_SIZE) >= 0 &&
            memcmp(tree_key, broken->last, TREE_KEY_SIZE) <= 0 &&
            store_broken_key(world->store, tree_key))
            key_fix(world, key);
        if (random_below(world, 4) == 0)
            turn(world);
    }
    voids_fix(world, broken->shard);
    turn(world);
    (void)store_broken_whole(world->store, broken); // else again
}

static void all_fix(struct world *world)
{
    for (uint32_t shard = 0; shard < world->model->shards; shard++) {
        struct store_broken broken;

        while (store_broken_next(world->store, shard, NULL, &broken))
            block_fix(world, &broken);
    }
}

// What others told is in the tree, and so are the sums.
static void settle(struct world *world)
{
    while (is_behind(world->store)) {
        store_checkpoint(world->store);
        turn(world);
    }
}

uint32_t random_lie(struct world *world)
{
    struct store_totals totals = {.unknown = 1};
    uint32_t damaged = 0;

    if (records_hide(world) == 0)
        return 0;
    views_end(world->store);
    // A memtable may have had what is hidden: then it is met when that has gone.
    while (totals.unknown) {
        damaged += answers_check(world);
        pages_check(world);
        all_fix(world);
        settle(world);
        damaged += answers_check(world);
        pages_check(world);
        store_totals(world->store, &totals);
    }
    random_compare(world);
    return damaged;
}
