// SPDX-License-Identifier: Apache-2.0
// Which replicas a coordinator reads. Distances are tested in sim_nearest_test.sh.
#include "node/data/status.h"
#include "tests/lib/query.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { SECOND = 1000000 };

static const struct status *status_of(struct world *world, uint32_t node, enum method method)
{
    struct request request;

    request_init(&request, method);
    return query(world, node, &request).reply->status;
}

// One hot key, read through its first owner. `r` of 2 is confirmed, and a larger one is merged.
static void assert_even_shares(uint32_t replicas, uint32_t r)
{
    enum { READS = 20000 };
    struct world *world =
        world_new(&(struct world_settings){.nodes = replicas, .seed = 80, .delay_us_max = 300});
    struct request get = query_get("k");
    uint32_t owners[REPLICAS_MAX];
    uint64_t share = READS * (r - 1) / (replicas - 1);

    assert_int_equal(world_init(world, 4, replicas), 0);
    query_put_ok(world, 0, "k", "value");
    query_owners(world, "k", owners);
    get.r = (int)r;
    for (int i = 0; i < READS; i++)
        assert_int_equal(query(world, owners[0], &get).err, 0);
    for (uint32_t rank = 1; rank < replicas; rank++) {
        const struct status *status = status_of(world, owners[rank], METHOD_STATUS);

        assert_in_range(status->replica_reads, share * 80 / 100, share * 120 / 100);
        assert_int_equal(status->replica_writes, 1);
    }
    assert_in_range(status_of(world, owners[0], METHOD_STATUS)->replica_reads, READS, READS + 10);
    assert_int_equal(status_of(world, owners[0], METHOD_STATUS)->replica_writes, 1);
    world_free(world);
}

static void equal_owners_share_the_reads(void **state)
{
    (void)state;
    assert_even_shares(3, 2);
    assert_even_shares(5, 3);
}

static void a_ping_says_that_a_node_is_starting(void **state)
{
    struct world *world =
        world_new(&(struct world_settings){.nodes = 3, .seed = 81, .delay_us_max = 300});

    (void)state;
    assert_int_equal(world_init(world, 4, 3), 0);
    assert_int_equal(status_of(world, 2, METHOD_PING)->starting, 0);
    world_crash(world, 2);
    world_restart(world, 2);
    assert_int_equal(status_of(world, 2, METHOD_PING)->starting, 1);
    world_run(world, SECOND / 2);
    assert_int_equal(status_of(world, 2, METHOD_PING)->starting, 0);
    world_free(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(equal_owners_share_the_reads),
        cmocka_unit_test(a_ping_says_that_a_node_is_starting),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
