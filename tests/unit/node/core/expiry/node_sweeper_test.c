// SPDX-License-Identifier: Apache-2.0
// The pace of expiry in a cluster, in virtual time, and what a node reports when it falls behind.
#include "node/core/admin/census.h"
#include "node/data/status.h"
#include "sim/cluster/world/host.h"
#include "tests/lib/typed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { SECOND_US = 1000000, TTL_MS = 2000, HOUR_MS = 3600000 };

enum shape { NATIVE, STRINGS, HASHES, ONE_HASH };

static struct world *world;
static const char typed_bucket[] = "$redis.app";

static void cluster_begin(uint32_t nodes)
{
    world = world_new(&(struct world_settings){.nodes = nodes, .seed = 1, .delay_us_max = 200});
    assert_int_equal(world_init(world, 8, nodes), 0);
    world_run(world, 3 * SECOND_US);
}

static int end(void **state)
{
    (void)state;
    world_free(world);
    return 0;
}

static const struct status *status_of(uint32_t node)
{
    struct request request;

    request_init(&request, METHOD_STATUS);
    return query(world, node, &request).reply->status;
}

static const struct sweep_status *sweep_of(uint32_t node)
{
    return store_sweep_status(world_node(world, node)->turn.store);
}

static void put_many(enum shape shape, int count, uint32_t ttl_ms)
{
    static int number;

    for (int i = 0; i < count; i++) {
        struct request put;
        char name[16];

        (void)snprintf(name, sizeof name, "h%05d", number++);
        if (shape == NATIVE)
            put = query_put(name, "v");
        else
            put = typed_put(shape == ONE_HASH ? "one" : name, shape == STRINGS ? "" : name, "v");
        if (shape != NATIVE)
            put.bucket = slice_of_text(typed_bucket);
        put.write.ttl_ms = ttl_ms;
        put.lock.releases = shape != NATIVE; // as the Redis API sends it
        assert_int_equal(query(world, 0, &put).err, 0);
    }
}

static void node_lose(uint32_t node)
{
    world_crash(world, node);
    world_tell_members(world, node);
}

static void cause_expect(const char *cause)
{
    struct slice word = status_of(0)->expiry_lag_cause;

    if (!slice_is(word, cause))
        fail_msg("the cause is %.*s, not %s", (int)word.size, (const char *)word.data, cause);
}

static void writes_pay_for_the_sweep(void **state)
{
    enum { EXPIRED = 6000, WRITES = 1000 };

    (void)state;
    cluster_begin(1);
    put_many(NATIVE, EXPIRED, TTL_MS);
    while (!sweep_of(0)->examined)
        world_run(world, 1000);
    assert_in_range(status_of(0)->keys, EXPIRED - 1000, EXPIRED);
    put_many(NATIVE, WRITES, HOUR_MS);
    world_run(world, 3000);
    assert_int_equal(status_of(0)->keys, WRITES);
}

static void every_kind_of_key_is_removed_promptly(void **state)
{
    (void)state;
    cluster_begin(3);
    for (enum shape shape = NATIVE; shape <= ONE_HASH; shape++)
        put_many(shape, 300, TTL_MS);
    assert_int_equal(status_of(0)->expiring_keys, 1200);
    world_run(world, 6 * SECOND_US);
    for (uint32_t node = 0; node < 3; node++)
        assert_int_equal(status_of(node)->keys, 0);
}

static void only_hashes_wait_for_a_lost_owner(void **state)
{
    uint64_t examined;

    (void)state;
    cluster_begin(3);
    node_lose(2);
    world_run(world, 11 * SECOND_US);
    for (enum shape shape = NATIVE; shape <= HASHES; shape++)
        put_many(shape, 50, TTL_MS);
    world_run(world, 8 * SECOND_US);
    assert_int_equal(status_of(0)->keys, 50);
    cause_expect("none");
    examined = sweep_of(0)->examined;
    world_run(world, 30 * SECOND_US);
    assert_int_equal(sweep_of(0)->examined, examined);
    assert_in_range(status_of(0)->expiry_lag_ms, 35000, 37000);
    cause_expect("owners");
    world_restart(world, 2);
    world_run(world, 10 * SECOND_US);
    assert_int_equal(status_of(0)->keys, 0);
    cause_expect("none");
}

static void quota_set(uint64_t max_bytes)
{
    struct request request;

    request_init(&request, METHOD_BUCKET_SET);
    request.bucket = slice_of_text(typed_bucket);
    request.set = BUCKET_SET_MAX_BYTES;
    request.bucket_set.properties.quota.max_bytes = max_bytes;
    assert_int_equal(query(world, 0, &request).err, 0);
    world_run(world, 8 * SECOND_US);
}

static uint64_t quota_used(void)
{
    return census_stored_peek(world_node(world, 0)->turn.node, slice_of_text(typed_bucket));
}

static void older_strings_wait_without_being_examined_again(void **state)
{
    uint64_t examined;

    (void)state;
    cluster_begin(3);
    put_many(STRINGS, 50, TTL_MS);
    node_lose(2);
    world_run(world, 8 * SECOND_US);
    examined = sweep_of(0)->examined;
    world_run(world, 30 * SECOND_US);
    assert_int_equal(sweep_of(0)->examined, examined);
    assert_int_equal(status_of(0)->expiring_keys, 50);
    assert_int_equal(status_of(0)->retained_strings, 50);
    cause_expect("none");
    world_run(world, 40 * SECOND_US); // includes a survey
    assert_int_equal(status_of(0)->retained_strings, 50);
    world_restart(world, 2);
    world_run(world, 10 * SECOND_US);
    assert_int_equal(status_of(0)->retained_strings, 0);
}

static void a_restarting_node_retains_a_bounded_number_of_strings(void **state)
{
    enum { BATCH = 20 };

    (void)state;
    world = world_new(&(struct world_settings){.nodes = 4, .seed = 1, .delay_us_max = 200});
    assert_int_equal(world_init(world, 8, 3), 0);
    world_run(world, 3 * SECOND_US);
    for (int round = 0; round < 14; round++) {
        node_lose(3);
        put_many(STRINGS, BATCH, 500);
        world_run(world, 6 * SECOND_US);
        assert_in_range(status_of(0)->retained_strings, 1, 3 * BATCH);
        world_restart(world, 3);
        world_run(world, round < 7 ? SECOND_US / 10 : 3 * SECOND_US);
    }
    assert_in_range(status_of(0)->keys, 1, 3 * BATCH);
}

static void retained_strings_do_not_count_towards_the_quota(void **state)
{
    struct request put;
    uint64_t bytes;

    (void)state;
    cluster_begin(3);
    quota_set(1 << 20);
    put_many(STRINGS, 50, 20000);
    bytes = quota_used();
    quota_set(bytes);
    node_lose(2);
    world_run(world, 5 * SECOND_US);
    assert_int_equal(quota_used(), bytes);
    world_run(world, 12 * SECOND_US);
    assert_int_equal(status_of(0)->expiring_keys, 50);
    assert_int_equal(quota_used(), 0);
    put_many(STRINGS, 50, HOUR_MS);
    put = typed_put("k", "", "v");
    put.bucket = slice_of_text(typed_bucket);
    assert_int_equal(query(world, 0, &put).err, ERR_DISK_FULL);
    world_run(world, 70 * SECOND_US); // includes a recount
    assert_int_equal(status_of(0)->expiring_keys, 100);
    world_restart(world, 2);
    for (int i = 0; i < 100; i++) {
        assert_int_equal(quota_used(), bytes);
        world_run(world, SECOND_US / 10);
    }
    assert_int_equal(status_of(0)->expiring_keys, 50);
}

static void the_quota_still_limits_strings_that_cannot_be_swept(void **state)
{
    uint64_t bytes;

    (void)state;
    cluster_begin(3);
    quota_set(1 << 20);
    world_set_mute(world, MESSAGE_OFFER, true);
    put_many(STRINGS, 50, TTL_MS);
    world_run(world, 15 * SECOND_US); // the horizons stall
    put_many(STRINGS, 50, TTL_MS);
    bytes = quota_used();
    assert_true(bytes > 0);
    quota_set(bytes / 2);
    assert_int_equal(quota_used(), bytes / 2);
}

static void the_processes_of_one_host_are_no_quorum(void **state)
{
    (void)state;
    world = world_new(
        &(struct world_settings){.nodes = 6, .host_labels = 3, .seed = 1, .delay_us_max = 200});
    assert_int_equal(world_init(world, 8, 3), 0);
    world_run(world, 3 * SECOND_US);
    put_many(STRINGS, 50, TTL_MS);
    node_lose(2);
    node_lose(5);
    world_run(world, 20 * SECOND_US);
    assert_true(status_of(0)->expiring_keys > 0);
    host_fill_disk(world_node(world, 0)->sim, 0, 0);
    world_run(world, 5 * SECOND_US);
    assert_int_equal(status_of(0)->expiring_keys, 0);
}

static void strings_wait_for_possible_renewals(void **state)
{
    (void)state;
    cluster_begin(3);
    world_set_mute(world, MESSAGE_OFFER, true);
    put_many(NATIVE, 50, TTL_MS);
    put_many(STRINGS, 50, TTL_MS);
    world_run(world, 35 * SECOND_US);
    assert_int_equal(status_of(0)->keys, 50);
    cause_expect("renewals");
}

static void nothing_is_removed_without_the_time(void **state)
{
    (void)state;
    cluster_begin(3);
    put_many(NATIVE, 50, TTL_MS);
    for (uint32_t node = 0; node < 3; node++)
        node_lose(node);
    world_restart(world, 0);
    world_run(world, 35 * SECOND_US);
    assert_int_equal(status_of(0)->keys, 50);
    cause_expect("time");
}

static void nodes_that_restart_together_retain_a_bounded_number(void **state)
{
    enum { BATCH = 20 };

    (void)state;
    world = world_new(&(struct world_settings){.nodes = 5, .seed = 1, .delay_us_max = 200});
    assert_int_equal(world_init(world, 8, 3), 0);
    world_run(world, 3 * SECOND_US);
    for (int round = 0; round < 14; round++) {
        put_many(STRINGS, BATCH, 500);
        node_lose(3);
        node_lose(4);
        world_run(world, 6 * SECOND_US);
        world_restart(world, 3);
        world_restart(world, 4);
        world_run(world, 4 * SECOND_US);
    }
    assert_in_range(status_of(0)->keys, 1, 3 * BATCH);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(writes_pay_for_the_sweep, end),
        cmocka_unit_test_teardown(every_kind_of_key_is_removed_promptly, end),
        cmocka_unit_test_teardown(only_hashes_wait_for_a_lost_owner, end),
        cmocka_unit_test_teardown(older_strings_wait_without_being_examined_again, end),
        cmocka_unit_test_teardown(a_restarting_node_retains_a_bounded_number_of_strings, end),
        cmocka_unit_test_teardown(retained_strings_do_not_count_towards_the_quota, end),
        cmocka_unit_test_teardown(the_quota_still_limits_strings_that_cannot_be_swept, end),
        cmocka_unit_test_teardown(the_processes_of_one_host_are_no_quorum, end),
        cmocka_unit_test_teardown(strings_wait_for_possible_renewals, end),
        cmocka_unit_test_teardown(nothing_is_removed_without_the_time, end),
        cmocka_unit_test_teardown(nodes_that_restart_together_retain_a_bounded_number, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
