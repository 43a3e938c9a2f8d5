// SPDX-License-Identifier: Apache-2.0
// The figures of the status page, live and in its history, against loads with known values.
#include "node/data/status.h"
#include "tests/lib/world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { NODES = 5 };
static const uint64_t second_us = 1000000;

static struct world *cluster_new(void)
{
    struct world *world =
        world_new(&(struct world_settings){.nodes = NODES, .seed = 1, .delay_us_max = 50});

    assert_int_equal(world_init(world, 16, 3), 0);
    world_run(world, 40 * second_us);
    return world;
}

static const struct reply *ask(struct world *world, uint32_t node, enum method method)
{
    struct request request;

    request_init(&request, method);
    return world_wait(world, world_request(world, node, &request)).reply;
}

static uint64_t key_start(struct world *world, enum method method, uint32_t number)
{
    struct request request;
    char key[16];

    snprintf(key, sizeof key, "k%u", number);
    request_init(&request, method);
    request.bucket = slice_of_text("b");
    request.key = slice_of_text(key);
    return world_request(world, 0, &request);
}

static void keys_run(struct world *world, enum method method, uint32_t first, uint32_t count)
{
    for (uint32_t i = first; i < first + count; i++)
        assert_int_equal(world_wait(world, key_start(world, method, i)).err, 0);
}

static uint64_t larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

struct page_figures {
    struct status live;
    struct history_point point; // the newest
};

// Merges the members that are up, as the page does.
static struct page_figures figures_of(struct world *world)
{
    struct page_figures all = {0};

    for (uint32_t node = 0; node < NODES && world_node(world, node)->turn.node; node++) {
        struct status status = *ask(world, node, METHOD_STATUS)->status;
        struct history_point point = ask(world, node, METHOD_TOP)->load.history[0];

        all.live.keys += status.keys;
        all.live.client_requests += status.client_requests;
        all.live.repair_backlog += status.repair_backlog;
        all.live.repair_age_ms = larger(all.live.repair_age_ms, status.repair_age_ms);
        all.live.get_p99_us = larger(all.live.get_p99_us, status.get_p99_us);
        all.live.put_p99_us = larger(all.live.put_p99_us, status.put_p99_us);
        all.point.requests_per_s += point.requests_per_s;
        all.point.repair_owed += point.repair_owed;
        all.point.get_p99_us = larger(all.point.get_p99_us, point.get_p99_us);
        all.point.put_p99_us = larger(all.point.put_p99_us, point.put_p99_us);
    }
    return all;
}

// The node that receives these requests forwards two in five.
static void a_forwarded_request_counts_once(void **state)
{
    struct world *world = cluster_new();

    (void)state;
    for (uint32_t i = 0; i < 1200; i++) {
        (void)key_start(world, i % 2 ? METHOD_GET : METHOD_PUT, i);
        world_run(world, second_us / 100);
    }
    assert_int_equal(figures_of(world).live.client_requests, 1200);
    assert_in_range(figures_of(world).point.requests_per_s, 99, 100);
    assert_int_equal(figures_of(world).live.keys, 3 * 600);
    assert_int_equal(figures_of(world).live.repair_backlog, 0);
    world_free(world);
}

static void latency_is_that_of_the_last_interval(void **state)
{
    struct world *world =
        world_new(&(struct world_settings){.nodes = NODES, .seed = 1, .delay_us_max = 40000});
    uint64_t took_us[2];

    (void)state;
    assert_int_equal(world_init(world, 16, NODES), 0); // every node coordinates its own requests
    keys_run(world, METHOD_PUT, 0, 200);
    keys_run(world, METHOD_GET, 0, 200);
    world_run(world, 11 * second_us);
    assert_int_equal(figures_of(world).live.get_p99_us, 0);
    assert_int_equal(figures_of(world).point.put_p99_us, 0);
    for (int i = 0; i < 2; i++) {
        uint64_t begun_us = world_now_us(world);

        keys_run(world, i ? METHOD_GET : METHOD_PUT, 0, 1);
        took_us[i] = world_now_us(world) - begun_us;
    }
    assert_in_range(figures_of(world).live.put_p99_us, took_us[0], took_us[0] * 33 / 32);
    assert_in_range(figures_of(world).live.get_p99_us, took_us[1], took_us[1] * 33 / 32);
    for (int i = 0; i < 6 && !figures_of(world).point.get_p99_us; i++)
        world_run(world, second_us);
    assert_in_range(figures_of(world).point.get_p99_us, took_us[1], took_us[1] * 33 / 32);
    world_free(world);
}

// The true backlog is the number of keys that the node gains when it returns.
static void a_missing_write_counts_once(void **state)
{
    struct world *world = cluster_new();
    struct page_figures down, restarted;
    uint64_t before, missed;

    (void)state;
    keys_run(world, METHOD_PUT, 0, 10); // some shards stay empty
    world_run(world, 10 * second_us);
    before = ask(world, NODES - 1, METHOD_STATUS)->status->keys;
    world_crash(world, NODES - 1);
    world_tell_members(world, NODES - 1);
    keys_run(world, METHOD_PUT, 10, 1000);
    world_run(world, 9 * second_us);
    down = figures_of(world);
    world_crash(world, 1); // it forgets what the absent node had offered
    world_restart(world, 1);
    world_run(world, 9 * second_us);
    restarted = figures_of(world);
    world_restart(world, NODES - 1);
    world_run(world, 20 * second_us);
    missed = ask(world, NODES - 1, METHOD_STATUS)->status->keys - before;
    assert_in_range(missed, 400, 800);
    assert_int_equal(down.live.repair_backlog, missed);
    assert_int_equal(down.point.repair_owed, missed);
    assert_in_range(down.live.repair_age_ms, 8000, 10000);
    // Replaying the log after a crash brings back dots that had been pruned: an upper bound.
    assert_in_range(restarted.live.repair_backlog, missed, missed + 10);
    assert_int_equal(figures_of(world).live.repair_backlog, 0);
    world_free(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_forwarded_request_counts_once),
        cmocka_unit_test(latency_is_that_of_the_last_interval),
        cmocka_unit_test(a_missing_write_counts_once),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
