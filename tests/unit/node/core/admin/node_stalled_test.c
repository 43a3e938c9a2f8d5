// SPDX-License-Identifier: Apache-2.0
// What node_sees_stall counts as a stall.
#include "node/core/admin/api.h"
#include "node/core/runtime/peers.h"
#include "tests/lib/query.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { WAIT_US = 450000 };

static struct world *world_of_three(void)
{
    struct world_settings settings = {.nodes = 3, .seed = 1, .delay_us_max = 500};
    struct world *world = world_new(&settings);

    assert_int_equal(world_init(world, 16, 3), 0);
    query_put_ok(world, 0, "k", "v");
    return world;
}

static bool sees_stall_after(struct world *world, uint64_t us)
{
    const struct node *node = world_node(world, 0)->turn.node;

    world_run(world, us);
    return node_sees_stall(node, node->now_us - WAIT_US);
}

static void a_crashed_member_counts_only_during_the_failover(void **state)
{
    struct world *world = world_of_three();

    (void)state;
    assert_false(sees_stall_after(world, 1000000));
    world_crash(world, 2);
    world_tell_members(world, 2);
    assert_true(sees_stall_after(world, WAIT_US));
    assert_false(sees_stall_after(world, 10000000));
    query_put_ok(world, 0, "k", "w");
    assert_false(sees_stall_after(world, 1000000));
    world_free(world);
}

static void an_unanswered_put_counts_after_the_wait(void **state)
{
    struct world *world = world_of_three();
    struct request put = query_put("k", "w");

    (void)state;
    assert_false(sees_stall_after(world, 1000000));
    world_cut(world, 0, 1, false);
    world_cut(world, 0, 2, false);
    (void)world_request(world, 0, &put);
    assert_false(sees_stall_after(world, WAIT_US / 2));
    assert_true(sees_stall_after(world, 2 * WAIT_US));
    world_free(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_crashed_member_counts_only_during_the_failover),
        cmocka_unit_test(an_unanswered_put_counts_after_the_wait),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
