// SPDX-License-Identifier: Apache-2.0
// When nodes report their use of a quota. The simulator's tenants check that quotas are enforced.
#include "base/err.h"
#include "tests/lib/world.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { NODES = 5, SECOND = 1000000, READS = 200 };

// Reads 50 times a second through all nodes. Returns the number of reports.
static uint64_t reports_under(uint64_t max_rate)
{
    struct world *world =
        world_new(&(struct world_settings){.nodes = NODES, .seed = 1, .delay_us_max = 100});
    struct request request;
    uint64_t reports;

    assert_int_equal(world_init(world, 4, 3), 0);
    request_init(&request, METHOD_BUCKET_SET);
    request.bucket = slice_of_text("b");
    request.set = BUCKET_SET_MAX_RATE;
    request.bucket_set.properties.quota.max_rate = max_rate;
    assert_int_equal(world_wait(world, world_request(world, 0, &request)).err, 0);
    request_init(&request, METHOD_GET);
    request.bucket = slice_of_text("b");
    request.key = slice_of_text("k");
    for (uint32_t i = 0; i < READS; i++) {
        assert_int_not_equal(world_wait(world, world_request(world, i % NODES, &request)).err,
                             ERR_OVERLOADED);
        world_run(world, SECOND / 50);
    }
    reports = world_sent(world, MESSAGE_USAGE);
    world_free(world);
    return reports;
}

static void only_demand_near_the_quota_is_reported(void **state)
{
    (void)state;
    assert_int_equal(reports_under(1000), 0);
    assert_true(reports_under(80) > READS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_demand_near_the_quota_is_reported)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
