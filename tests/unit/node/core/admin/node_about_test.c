// SPDX-License-Identifier: Apache-2.0
// What a node finds out about other members: tests/scenario/admin/about.txt tells the rest.
#include "base/err.h"
#include "node/data/status.h"
#include "tests/lib/query.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static struct world *world_of(uint64_t seed)
{
    struct world_settings settings = {.nodes = 3, .seed = seed, .delay_us_max = 500};
    struct world *world = world_new(&settings);

    assert_int_equal(world_init(world, 16, 3), 0);
    return world;
}

static struct world_reply ask(struct world *world, enum method method, uint64_t about)
{
    struct request request;

    request_init(&request, method);
    request.about = about;
    return query(world, 0, &request);
}

static uint64_t id_of(struct world *world, uint32_t node)
{
    return world_node(world, node)->member.id;
}

static void each_member_answers_for_itself(void **state)
{
    struct world *world = world_of(1);

    (void)state;
    for (uint32_t node = 0; node < 3; node++) {
        struct world_reply reply = ask(world, METHOD_STATUS, id_of(world, node));

        assert_int_equal(reply.err, 0);
        assert_true(reply.reply->status->id == id_of(world, node));
    }
    assert_int_equal(ask(world, METHOD_STATUS, 12345).err, ERR_CLOSED);
    world_free(world);
}

static void listings_are_relayed(void **state)
{
    struct world_settings settings = {.nodes = 3, .seed = 4, .delay_us_max = 500};
    struct world *world = world_new(&settings);
    uint32_t keys = 0, shards = 0;
    struct request request;

    (void)state;
    assert_int_equal(world_init(world, 16, 1), 0);
    request_init(&request, METHOD_PUT);
    request.bucket = request.key = request.write.value = slice_of_text("b");
    assert_int_equal(query(world, 0, &request).err, 0);
    request_init(&request, METHOD_KEYS);
    request.bucket = slice_of_text("b");
    for (uint32_t node = 0; node < 3; node++) {
        request.about = id_of(world, node);
        keys += query(world, 0, &request).reply->keys.count;
        shards += ask(world, METHOD_REPLICAS, request.about).reply->replicas.count;
    }
    assert_int_equal(keys, 1);
    assert_int_equal(shards, 16);
    assert_int_equal(ask(world, METHOD_HELD, 12345).err, ERR_CLOSED);
    world_free(world);
}

// Who looks on does not see himself.
static void looking_on_is_no_load(void **state)
{
    struct world *world = world_of(2);
    uint64_t requests[3], refused[3];

    (void)state;
    for (uint32_t round = 0; round < 3; round++) {
        for (uint32_t node = 0; node < 3; node++) {
            struct status status = *ask(world, METHOD_STATUS, id_of(world, node)).reply->status;

            if (round == 0) {
                requests[node] = status.requests;
                refused[node] = status.requests_refused;
            }
            assert_true(status.requests == requests[node]);
            assert_true(status.requests_refused == refused[node]);
        }
        assert_int_equal(ask(world, METHOD_TOPOLOGY, id_of(world, 0)).err, 0);
        assert_int_equal(ask(world, METHOD_STATUS, 12345).err, ERR_CLOSED);
    }
    world_free(world);
}

// A client that was sent away asks by pings whether it may come back.
static void who_stops_answers_no_ping(void **state)
{
    struct world *world = world_of(3);

    (void)state;
    assert_int_equal(ask(world, METHOD_PING, 0).err, 0);
    node_drain(world_node(world, 0)->turn.node);
    assert_int_equal(ask(world, METHOD_PING, 0).err, ERR_SHUTDOWN);
    assert_int_equal(ask(world, METHOD_STATUS, 0).err, 0);
    world_free(world);
}

static uint32_t rows_after(struct world *world, uint64_t seconds)
{
    world_run(world, seconds * 1000000);
    return ask(world, METHOD_TOPOLOGY, 0).reply->cluster.member_count;
}

static void a_departed_node_is_omitted_but_a_dead_member_is_not(void **state)
{
    struct world_settings settings = {.nodes = 4, .seed = 5, .delay_us_max = 500};
    struct world *world = world_new(&settings);
    struct request init;

    (void)state;
    world_crash(world, 3);
    world_tell_members(world, 3);
    request_init(&init, METHOD_CLUSTER_INIT);
    init.init.nodes = init.init.replicas = 3;
    init.init.shards = 4;
    assert_int_equal(query(world, 0, &init).err, 0);
    world_restart(world, 3);
    assert_int_equal(rows_after(world, 60), 4);
    for (uint32_t node = 2; node < 4; node++) {
        world_crash(world, node);
        world_tell_members(world, node);
    }
    assert_int_equal(rows_after(world, 29), 4);
    assert_int_equal(rows_after(world, 2), 3);
    assert_int_equal(rows_after(world, 60), 3);
    world_restart(world, 3);
    assert_int_equal(rows_after(world, 1), 4);
    world_free(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_member_answers_for_itself),
        cmocka_unit_test(listings_are_relayed),
        cmocka_unit_test(looking_on_is_no_load),
        cmocka_unit_test(who_stops_answers_no_ping),
        cmocka_unit_test(a_departed_node_is_omitted_but_a_dead_member_is_not),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
