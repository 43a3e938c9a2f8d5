// SPDX-License-Identifier: Apache-2.0
// How long requests took and how they failed, as a node counts it.
#include "tests/lib/query.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { NODES = 5, SHARDS = 16 };

static void a_step_has_its_own_length(void **state)
{
    static struct latencies latencies;
    const struct latency *gets = &latencies.done[METHOD_GET];

    (void)state;
    for (int step = 0; step < LATENCY_STEPS; step++) {
        latencies_add(&latencies, METHOD_GET, latency_steps_us[step]);
        assert_int_equal(gets->counts[step], 1);
        latencies_add(&latencies, METHOD_GET, latency_steps_us[step] + 1);
        assert_int_equal(gets->counts[step + 1], 1);
        latencies = (struct latencies){0};
    }
}

static uint64_t done_at(struct world *world, uint32_t node, enum method method)
{
    const struct latency *latency =
        &node_latencies(world_node(world, node)->turn.node)->done[method];
    uint64_t count = 0;

    for (int step = 0; step <= LATENCY_STEPS; step++)
        count += latency->counts[step];
    return count;
}

static uint64_t done_by_all(struct world *world, enum method method)
{
    uint64_t count = 0;

    for (uint32_t node = 0; node < NODES; node++)
        count += done_at(world, node, method);
    return count;
}

static uint64_t failed_at(struct world *world, uint32_t node, enum method method, int err)
{
    return node_latencies(world_node(world, node)->turn.node)->failed[method][-err];
}

static struct world *world_of_five(void)
{
    struct world *world = world_new(&(struct world_settings){
        .nodes = NODES, .seed = 1, .delay_us_max = 500, .slow_disk = true});

    assert_int_equal(world_init(world, SHARDS, 3), 0);
    return world;
}

static void a_request_counts_once_where_it_was_coordinated(void **state)
{
    struct world *world = world_of_five();
    uint32_t stranger = query_stranger(world, "k");
    struct request remove = query_delete("k");
    struct request fast = query_get("k");
    uint32_t owners[REPLICAS_MAX];

    (void)state;
    query_owners(world, "k", owners);
    query_put_ok(world, stranger, "k", "v");
    query_expect(world, stranger, "k", "v");
    fast.r = 1;
    assert_int_equal(query(world, owners[0], &fast).err, 0);
    assert_int_equal(query(world, stranger, &remove).err, 0);
    assert_int_equal(done_by_all(world, METHOD_PUT), 1);
    assert_int_equal(done_by_all(world, METHOD_GET), 2);
    assert_int_equal(done_by_all(world, METHOD_DELETE), 1);
    assert_int_equal(done_at(world, stranger, METHOD_PUT), 0);
    assert_int_equal(done_at(world, stranger, METHOD_GET), 0);
    world_free(world);
}

static void a_failure_counts_once_where_the_client_is(void **state)
{
    struct world *world = world_of_five();
    uint32_t stranger = query_stranger(world, "k");
    struct request put = query_put("k", "v");
    uint64_t failed = 0;

    (void)state;
    put.write.has_token = true;
    put.write.token = slice_of_text("nonsense");
    assert_int_equal(query(world, stranger, &put).err, ERR_TOKEN);
    assert_int_equal(failed_at(world, stranger, METHOD_PUT, ERR_TOKEN), 1);
    for (uint32_t node = 0; node < NODES; node++)
        failed += failed_at(world, node, METHOD_PUT, ERR_TOKEN);
    assert_int_equal(failed, 1);
    assert_int_equal(done_by_all(world, METHOD_PUT), 0);
    world_free(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_step_has_its_own_length),
        cmocka_unit_test(a_request_counts_once_where_it_was_coordinated),
        cmocka_unit_test(a_failure_counts_once_where_the_client_is),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
