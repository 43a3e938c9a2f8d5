// SPDX-License-Identifier: Apache-2.0
// An emptied founder may accept a bootstrap proposal before finding its cluster. That must not make
// its disk count as the original one, which would let it vote without its earlier promises.
#include "node/core/runtime/owners.h"
#include "tests/lib/world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void test_proposal_of_another_cluster_is_forgotten(void **state)
{
    struct world *world = world_new(&(struct world_settings){.nodes = 3, .delay_us_max = 100});
    struct turn *turn = &world_node(world, 2)->turn;
    struct message prepare = {.kind = MESSAGE_PREPARE, .op = 1, .ballot = 1};
    struct buffer record = {0};
    struct topology *other;

    (void)state;
    assert_int_equal(world_init(world, 4, 3), 0);
    assert_false(disk_is_new(turn->node));
    other = topology_clone(node_topology(turn->node));
    other->cluster += 2;
    topology_encode(other, &record);
    prepare.payload = buffer_slice(&record);

    world_crash(world, 2);
    world_empty_disk(world, 2);
    world_restart(world, 2);
    assert_null(node_topology(turn->node));
    turn_step(turn, &(struct event){.kind = EVENT_MESSAGE,
                                    .from = world_node(world, 0)->member.id,
                                    .message = &prepare});
    world_run(world, 2000000);
    assert_true(disk_is_new(turn->node));
    world_crash(world, 2);
    world_restart(world, 2);
    assert_true(disk_is_new(turn->node));

    topology_free(other);
    buffer_done(&record);
    world_free(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_proposal_of_another_cluster_is_forgotten),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
