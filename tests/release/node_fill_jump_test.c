// SPDX-License-Identifier: Apache-2.0
// A source that has itself been filled in the middle of a fill has seen far more than the fill's
// start clock. What is beyond it enters dot by dot, and that must not use up all runs of a clock.
#include "base/err.h"
#include "node/store/engine.h"
#include "tests/lib/level.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { SECOND = 1000000, FEW = 1200, MANY = 40000 };

// Writes that a node took while it was alone, without the requests.
static void write_alone(struct world *world, uint32_t node, int count)
{
    const struct topology *topology = node_topology(world_node(world, node)->turn.node);
    struct store *store = world_node(world, node)->turn.store;
    struct arena arena = {0};

    for (int i = 0; i < count; i++) {
        struct version version = {.dot = store_mint(store, 0), .value = slice_of_text("value")};
        struct delta delta = {&version, 1, clock_in(&arena), clock_in(&arena), {0}, false};
        struct key key;
        uint64_t position;
        char name[16];
        int err;

        clock_add(&delta.context, version.dot);
        snprintf(name, sizeof name, "n%u-%d", (unsigned)node, i);
        assert_int_equal(key_make(topology->seed, 1, slice_of_text("b"), slice_of_text(name), &key),
                         0);
        while ((err = store_apply(store, &key, &delta, &arena, &position)) == ERR_OVERLOADED)
            world_run(world, 10000); // the log goes on to its next segment
        assert_int_equal(err, 0);
        arena_reset(&arena);
    }
    arena_done(&arena);
}

// Only these two hear each other.
static void leave_together(struct world *world, uint32_t a, uint32_t b)
{
    world_heal(world);
    for (uint32_t node = 0; node < 3; node++) {
        if (node != a && node != b) {
            world_cut(world, a, node, true);
            world_cut(world, b, node, true);
        }
    }
}

static struct store_shard shard_of(struct world *world, uint32_t node)
{
    struct store_shard shard;

    store_shard(world_node(world, node)->turn.store, 0, &shard);
    return shard;
}

static void wait_for_first_page(struct world *world, uint32_t node)
{
    while (shard_of(world, node).keys == 0)
        world_run(world, 1000);
}

static void wait_for_all(struct world *world, uint32_t node)
{
    for (int i = 0; shard_of(world, node).keys < FEW + MANY; i++) {
        assert_true(i < 6000);
        world_run(world, 10000);
    }
}

static void a_source_may_be_filled_in_between(void **state)
{
    struct world_settings settings = {.nodes = 3,
                                      .seed = 150,
                                      .delay_us_max = 2000,
                                      .dot_log_bytes = 64 << 10,
                                      .calm_us = 5 * (uint64_t)SECOND};
    struct world *world = world_new(&settings);

    (void)state;
    assert_int_equal(world_init(world, 1, 3), 0);
    level_wait(world, 3 * (uint64_t)SECOND);
    leave_together(world, 0, 0);
    world_cut(world, 1, 2, true);
    write_alone(world, 0, FEW);
    write_alone(world, 1, MANY);
    leave_together(world, 0, 2);
    wait_for_first_page(world, 2);
    leave_together(world, 0, 1);
    wait_for_all(world, 0);
    leave_together(world, 0, 2);
    wait_for_all(world, 2);
    world_heal(world);
    level_wait(world, 60 * (uint64_t)SECOND);
    world_free(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_source_may_be_filled_in_between),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
