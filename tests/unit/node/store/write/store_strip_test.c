// SPDX-License-Identifier: Apache-2.0
// Rests in the tree go when the clock has caught up with all of them, and cost nothing before.
#include "tests/lib/store_kit.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { SEGMENT = 64 << 10, RESTS = 60, WAITED = 4, OTHER = 50, OWN = 60 };

static struct clock dots_run(struct kit *kit, uint64_t actor, uint64_t first, uint64_t last)
{
    struct clock clock = clock_in(&kit->arena);

    clock_add_run(&clock, (struct run){actor, first, last});
    return clock;
}

// A delete by somebody who had seen what we have not.
static void rest_make(struct kit *kit, uint64_t number)
{
    struct key key = kit_key("k");
    struct delta delta = {.context = dots_run(kit, OTHER, 1, WAITED),
                          .dots = dots_run(kit, OWN, number, number)};
    uint64_t position;

    key.high ^= number;
    assert_int_equal(store_apply(kit->store, &key, &delta, &kit->arena, &position), 0);
}

static void dot_come(struct kit *kit, uint64_t counter)
{
    struct key key = kit_key("k");
    struct delta delta = {.context = dots_run(kit, OTHER, counter, counter),
                          .dots = dots_run(kit, OTHER, counter, counter)};
    uint64_t position;

    assert_int_equal(store_apply(kit->store, &key, &delta, &kit->arena, &position), 0);
}

static void turns(struct kit *kit)
{
    for (int i = 0; i < RESTS; i++)
        kit_turn(kit);
}

// Else each write that comes from others would bring all records that wait for it into the
// memtable, and the next one would find no room.
static void test_a_rest_is_written_when_nothing_is_left_of_it(void **state)
{
    struct store_shard is;
    struct kit kit;

    (void)state;
    kit_init(&kit, SEGMENT);
    for (uint64_t i = 1; i <= RESTS; i++)
        rest_make(&kit, i);
    assert_int_equal(kit_checkpoint(&kit), 0);
    for (uint64_t counter = 1; counter < WAITED; counter++) {
        dot_come(&kit, counter);
        turns(&kit);
        assert_int_equal(memtable_keys(kit.store->active), 1);
    }
    dot_come(&kit, WAITED);
    turns(&kit);
    assert_int_equal(memtable_keys(kit.store->active), 1 + RESTS);
    store_shard(kit.store, kit_key("k").shard, &is);
    assert_false(is.rests);
    kit_done(&kit);
}

// At the start of an incremental checkpoint, clients may use less than half of the memtable.
static void test_stripping_leaves_room_for_clients(void **state)
{
    struct kit kit;

    (void)state;
    kit_init(&kit, SEGMENT);
    for (uint64_t i = 1; i <= RESTS; i++)
        rest_make(&kit, i);
    assert_int_equal(kit_checkpoint(&kit), 0);
    kit.store->settings.memtable_keys = RESTS / 2;
    kit.store->settings.step_bytes = 100;
    kit.store->tree_bytes = 1 << 20;
    tree_memory_eager(kit.tree, false);
    for (uint64_t counter = 1; counter <= WAITED; counter++)
        dot_come(&kit, counter);
    turns(&kit);
    assert_non_null(kit.store->checkpoint.spread);
    assert_int_equal(store_refusal(kit.store), 0);
    kit_done(&kit);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_rest_is_written_when_nothing_is_left_of_it),
        cmocka_unit_test(test_stripping_leaves_room_for_clients),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
