// SPDX-License-Identifier: Apache-2.0
// What the dot log keeps of copies that are not complete, like stand-ins', also after a start from
// a damaged tree; and when it says too little.
#include "base/err.h"
#include "node/store/wal/record.h"
#include "tests/lib/store_kit.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

// What all of a shard's dots stand for, for somebody who has none of them.
static struct store_effects effects_of(struct kit *kit, uint32_t shard)
{
    struct store_ask ask = {.shard = shard,
                            .clock = store_clock(kit->store, shard),
                            .items_max = 10,
                            .bytes_max = 1000};
    struct store_effects effects;

    assert_int_equal(store_missing(kit->store, &ask, &kit->arena, &effects), 0);
    return effects;
}

static void put_elsewhere(struct kit *kit, uint32_t shard)
{
    char name[16];
    int number = 0;

    while (kit_key_number(number, name).shard == shard)
        number += 1;
    assert_int_equal(kit_put(kit, name, slice_of_text(name)), 0);
}

// Nobody can fill from such a copy: its dot log is the only way to what it has. Where the tree has
// lost that the values are found again, and what cannot be is damage; after every start.
static void test_lost_dots_are_found_by_their_versions(void **state)
{
    uint32_t shard = kit_key("k").shard;
    struct store_effects effects;
    struct kit kit;

    (void)state;
    kit_init(&kit, 64 << 10);
    assert_int_equal(kit_put(&kit, "k", slice_of_text("value")), 0);
    assert_int_equal(kit_checkpoint(&kit), 0);
    effects = effects_of(&kit, shard);
    assert_int_equal(effects.count, 1);
    assert_true(tree_memory_flip(kit.tree, TREE_DOTS, slice_of_text(DOT_TAIL_NAME), 20));
    kit_crash(&kit, DISK_CRASH_LOSE);
    assert_int_equal(kit_open(&kit), 0);
    assert_int_equal(kit.found.dots_damaged, 1);
    effects = effects_of(&kit, shard);
    assert_false(effects.below_floor);
    assert_int_equal(effects.count, 1);
    assert_int_equal(effects.unknown, 0);

    assert_int_equal(kit_delete(&kit, "k"), 0);
    assert_int_equal(kit_checkpoint(&kit), 0);
    assert_true(tree_memory_flip(kit.tree, TREE_DOTS, slice_of_text(DOT_TAIL_NAME), 20));
    for (int start = 0; start < 3; start++) {
        kit_crash(&kit, DISK_CRASH_LOSE);
        assert_int_equal(kit_open(&kit), 0);
        effects = effects_of(&kit, shard);
        assert_false(effects.below_floor);
        assert_int_equal(effects.count, 0);
        assert_true(effects.unknown > 0);
        put_elsewhere(&kit, shard);
        assert_int_equal(kit_checkpoint(&kit), 0);
    }
    kit_done(&kit);
}

// Guests' dots stay and fill the budget, then guests are refused and others are not.
static void test_guests_are_refused_when_the_dot_log_is_full(void **state)
{
    uint32_t shard = kit_key("k").shard;
    struct store_totals totals;
    uint64_t position;
    struct kit kit;
    int put = 0;

    (void)state;
    kit_init(&kit, 64 << 10);
    assert_int_equal(store_set_born(kit.store, (shard + 1) % KIT_SHARDS, &position), 0);
    assert_int_equal(store_close(kit.store), 0);
    kit.settings.dot_log_bytes = 20 * (sizeof(struct dot_entry) + 8);
    assert_int_equal(kit_open(&kit), 0);
    while (kit_put(&kit, "k", slice_of_text("v")) == 0)
        put += 1;
    assert_int_equal(put, 20);
    assert_int_equal(store_dots_room(kit.store), 0);
    assert_int_equal(kit_put(&kit, "k", slice_of_text("v")), ERR_OVERLOADED);
    for (int i = 0; i < 100; i++) {
        char name[16];

        snprintf(name, sizeof name, "b%d", i);
        if (kit_key(name).shard == (shard + 1) % KIT_SHARDS)
            assert_int_equal(kit_put(&kit, name, slice_of_text("v")), 0);
        kit_turn(&kit);
    }
    store_totals(kit.store, &totals);
    assert_int_equal(totals.dots, 20);
    assert_int_equal(totals.dots_max, 20);
    assert_true(kit.store->replicas[shard].floor.count == 0);
    // Born, it gives way like the others.
    assert_int_equal(store_set_born(kit.store, shard, &position), 0);
    assert_int_equal(kit_put(&kit, "k", slice_of_text("v")), 0);
    assert_int_equal(store_dots_room(kit.store), 20);
    kit_done(&kit);
}

// A key with more dots than a message carries needs a fill.
static void test_too_many_dots_of_a_key_need_a_fill(void **state)
{
    struct key hot = kit_key("k");
    struct store_effects effects;
    uint64_t position;
    struct kit kit;
    uint64_t counter = 0;

    (void)state;
    kit_init(&kit, 1 << 20);
    for (uint32_t runs = STORE_ITEM_RUNS_MAX; runs <= STORE_ITEM_RUNS_MAX + 1; runs++) {
        struct store_ask ask = {hot.shard, store_clock(kit.store, hot.shard), NULL, 10, 1 << 20,
                                NULL};
        struct delta delta = {.context = clock_in(&kit.arena), .dots = clock_in(&kit.arena)};

        while (clock_size(&delta.dots) + (runs > STORE_ITEM_RUNS_MAX ? runs - 1 : 0) < runs) {
            counter += 2;
            clock_add(&delta.dots, (struct dot){50, counter});
        }
        clock_copy(&delta.context, &delta.dots);
        assert_int_equal(store_apply(kit.store, &hot, &delta, &kit.arena, &position), 0);
        assert_int_equal(store_missing(kit.store, &ask, &kit.arena, &effects), 0);
        assert_int_equal(effects.below_floor, runs > STORE_ITEM_RUNS_MAX);
        assert_int_equal(effects.count, runs <= STORE_ITEM_RUNS_MAX);
    }
    kit_done(&kit);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_lost_dots_are_found_by_their_versions),
        cmocka_unit_test(test_guests_are_refused_when_the_dot_log_is_full),
        cmocka_unit_test(test_too_many_dots_of_a_key_need_a_fill),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
