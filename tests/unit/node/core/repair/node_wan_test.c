// SPDX-License-Identifier: Apache-2.0
//
// A region catches up after a WAN partition: how many bytes cross, and how fast. Six simulated
// nodes hold three replicas in eu and three in us, 40 ms apart.

#include "sim/cluster/world/host.h"
#include "sim/cluster/world/net.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

enum { NODES = 6, US = 3, SHARDS = 16, KEYS = 2000, VALUE_BYTES = 1000, SECOND_US = 1000000 };

struct world {
    struct sim *sim;
    uint32_t apart_us[NODES * NODES];
    uint64_t acknowledged;
    uint64_t crossed;         // bytes of pages
    uint64_t received[NODES]; // the same, by node
};

static void on_reply(void *data, uint64_t ticket, const struct reply *reply)
{
    (void)ticket;
    ((struct world *)data)->acknowledged += !reply->err;
}

static void on_message(void *data, uint32_t from, uint32_t to, const struct message *message)
{
    struct world *world = data;

    if ((from < US) == (to < US) ||
        (message->kind != MESSAGE_SYNCED && message->kind != MESSAGE_FILLED))
        return;
    world->crossed += message->payload.size;
    world->received[to] += message->payload.size;
}

static void pass(struct world *world, uint64_t us)
{
    sim_run(world->sim, sim_now_us(world->sim) + us);
}

static void wan_cut(struct world *world, uint32_t node, bool cut)
{
    for (uint32_t eu = 0; eu < US; eu++) {
        net_cut(world->sim, eu, node, cut);
        net_cut(world->sim, node, eu, cut);
    }
}

static void keys_write(struct world *world)
{
    static const uint8_t value[VALUE_BYTES];
    struct request request;
    char key[16];

    request_init(&request, METHOD_PUT);
    request.bucket = slice_of_text("b");
    request.write.value = slice_of(value, sizeof value);
    request.w = LEVEL_LOCAL;
    for (uint32_t i = 1; i <= KEYS; i++) {
        (void)snprintf(key, sizeof key, "k%u", i);
        request.key = slice_of_text(key);
        sim_ask(world->sim, i % US, sim_ticket(i, METHOD_PUT), &request);
        pass(world, 1000);
    }
    pass(world, SECOND_US);
    assert_int_equal(world->acknowledged, KEYS);
}

// Leaves the WAN cut, with all keys in eu and none in us.
static void world_begin(struct world *world, uint64_t wan_bytes_per_s, uint64_t dot_log_bytes)
{
    static const char *const regions[] = {"eu", "eu", "eu", "us", "us", "us"};
    struct sim_settings settings;

    *world = (struct world){0};
    for (uint32_t i = 0; i < NODES * NODES; i++)
        world->apart_us[i] = (i / NODES < US) == (i % NODES < US) ? 0 : 40000;
    sim_settings_init(&settings);
    settings.nodes = NODES;
    settings.regions = regions;
    settings.copies = "eu=3,us=3";
    settings.apart_us = world->apart_us;
    settings.segment_bytes = settings.memtable_bytes = 4 << 20;
    settings.wan_bytes_per_s = wan_bytes_per_s;
    settings.dot_log_bytes = dot_log_bytes;
    settings.data = world;
    settings.calls = (struct sim_calls){.reply = on_reply, .message = on_message};
    world->sim = sim_new(&settings);
    assert_int_equal(sim_init(world->sim, SHARDS, NODES), 0);
    pass(world, 5 * SECOND_US);
    for (uint32_t node = US; node < NODES; node++)
        wan_cut(world, node, true);
    pass(world, 5 * SECOND_US);
    keys_write(world);
    assert_int_equal(world->crossed, 0);
}

static bool has_all(const struct world *world, uint32_t node)
{
    uint64_t keys = 0;

    for (uint32_t shard = 0; shard < SHARDS; shard++) {
        struct store_shard held;

        store_shard(host_store(world->sim, node), shard, &held);
        keys += held.keys;
    }
    return keys == KEYS;
}

// Returns the whole seconds until the nodes from `first` on have all keys.
static uint64_t catch_up(struct world *world, uint32_t first)
{
    uint64_t seconds = 0;

    for (uint32_t node = first; node < NODES; node++) {
        for (; !has_all(world, node); seconds++) {
            assert_in_range(seconds, 0, 100);
            pass(world, SECOND_US);
        }
    }
    return seconds;
}

static void assert_crossed_once(const struct world *world)
{
    assert_in_range(world->crossed, KEYS * VALUE_BYTES, KEYS * VALUE_BYTES * 5 / 4);
}

static void missed_writes_cross_once(void **state)
{
    static const uint64_t dot_log_bytes[] = {1 << 20, 2048}; // by sync, and by full transfer
    struct world world;

    (void)state;
    for (size_t i = 0; i < 2; i++) {
        world_begin(&world, 0, dot_log_bytes[i]);
        net_heal(world.sim);
        assert_in_range(catch_up(&world, US), 1, 6);
        assert_crossed_once(&world);
        sim_free(world.sim);
    }
}

// It takes much longer than the other owners wait for a first owner that makes no progress.
static void the_rate_is_limited(void **state)
{
    enum { RATE = 32 << 10, PAGE = KEYS * VALUE_BYTES / SHARDS * 3 / 2 };
    struct world world;
    uint64_t seconds;

    (void)state;
    world_begin(&world, RATE, 1 << 20);
    net_heal(world.sim);
    seconds = catch_up(&world, US);
    assert_in_range(seconds, 15, 35);
    for (uint32_t node = US; node < NODES; node++)
        assert_in_range(world.received[node], 1, seconds * RATE + PAGE);
    assert_crossed_once(&world);
    sim_free(world.sim);
}

static void others_fetch_for_a_first_owner_without_wan(void **state)
{
    struct world world;

    (void)state;
    world_begin(&world, 0, 1 << 20);
    wan_cut(&world, US + 1, false);
    assert_in_range(catch_up(&world, US), 10, 20);
    assert_crossed_once(&world);
    sim_free(world.sim);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(missed_writes_cross_once),
        cmocka_unit_test(the_rate_is_limited),
        cmocka_unit_test(others_fetch_for_a_first_owner_without_wan),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
