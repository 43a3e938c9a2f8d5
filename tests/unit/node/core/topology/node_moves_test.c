// SPDX-License-Identifier: Apache-2.0
// Owners change while clients read and write: nodes join, leave, are replaced, are declared dead.
#include "base/check.h"
#include "base/err.h"
#include "node/core/shard/copies.h"
#include "node/store/tree/tree_memory.h"
#include "sim/cluster/world/host.h"
#include "sim/cluster/world/inside.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { SECOND = 1000000, KEYS = 60, NODES = 5 };

struct play {
    struct sim *sim;
    uint64_t tickets;
    // the last reply
    uint64_t came;
    int err;
    char text[256];
    char value[32];
    uint32_t versions;
    struct buffer token;
    struct buffer tokens[KEYS]; // of the last write
};

static void on_reply(void *data, uint64_t ticket, const struct reply *reply)
{
    struct play *play = data;

    play->came = ticket;
    play->err = reply->err;
    snprintf(play->text, sizeof play->text, "%.*s", (int)reply->text.size,
             (const char *)reply->text.data);
    play->versions = reply_kv(reply)->version_count;
    play->token.size = 0;
    buffer_add_slice(&play->token, reply_kv(reply)->token);
    if (reply_kv(reply)->version_count)
        snprintf(play->value, sizeof play->value, "%.*s", (int)reply->kv.versions[0].value.size,
                 (const char *)reply->kv.versions[0].value.data);
}

static void on_line(void *data, uint64_t now_us, int node, const char *text)
{
    (void)data;
    fprintf(stderr, "%10.6f n%d %s\n", (double)now_us / SECOND, node + 1, text);
}

// With a budget of repair, in keys a second; 0: the default.
static void begin_within(struct play *play, uint32_t founders, uint32_t shards, uint32_t replicas,
                         uint64_t budget)
{
    struct sim_settings settings;

    sim_settings_init(&settings);
    settings.nodes = NODES;
    settings.founders = founders;
    settings.seed = 7;
    settings.calm_us = 3 * SECOND;
    if (budget)
        settings.repair_keys_per_s = budget;
    settings.data = play;
    settings.calls.reply = on_reply;
    if (getenv("TRACE"))
        settings.calls.line = on_line;
    *play = (struct play){.sim = sim_new(&settings)};
    assert_int_equal(sim_init(play->sim, shards, replicas), 0);
}

static void begin(struct play *play, uint32_t founders, uint32_t shards, uint32_t replicas)
{
    begin_within(play, founders, shards, replicas, 0);
}

static void end(struct play *play)
{
    sim_free(play->sim);
    buffer_done(&play->token);
    for (uint32_t key = 0; key < KEYS; key++)
        buffer_done(&play->tokens[key]);
}

static int ask(struct play *play, uint32_t node, struct request *request)
{
    uint64_t ticket = sim_ticket(++play->tickets, request->method);
    uint64_t until_us = sim_now_us(play->sim) + 20 * SECOND;

    play->came = 0;
    sim_ask(play->sim, node, ticket, request);
    while (play->came != ticket && sim_step(play->sim, until_us))
        continue;
    assert_true(play->came == ticket);
    return play->err;
}

static void put(struct play *play, uint32_t node, uint32_t key, uint32_t value)
{
    char name[16], text[32];
    struct request request;

    request_init(&request, METHOD_PUT);
    snprintf(name, sizeof name, "k%u", key);
    snprintf(text, sizeof text, "v%u", value);
    request.bucket = slice_of_text("b");
    request.key = slice_of_text(name);
    request.write.value = slice_of_text(text);
    request.write.has_token = play->tokens[key].size;
    request.write.token = buffer_slice(&play->tokens[key]);
    if (ask(play, node, &request))
        fail_msg("put %s: %s %s", name, err_code(play->err), play->text);
    play->tokens[key].size = 0;
    buffer_add_slice(&play->tokens[key], buffer_slice(&play->token));
}

static void get(struct play *play, uint32_t node, uint32_t key, uint32_t value)
{
    char name[16], text[32];
    struct request request;

    request_init(&request, METHOD_GET);
    snprintf(name, sizeof name, "k%u", key);
    snprintf(text, sizeof text, "v%u", value);
    request.bucket = slice_of_text("b");
    request.key = slice_of_text(name);
    if (ask(play, node, &request))
        fail_msg("get %s: %s %s", name, err_code(play->err), play->text);
    assert_int_equal(play->versions, 1);
    assert_string_equal(play->value, text);
}

static void commit(struct play *play, uint32_t node, const char *steps)
{
    struct request request;

    request_init(&request, METHOD_PLAN);
    request.plan.action = PLAN_COMMIT;
    request.plan.steps = slice_of_text(steps);
    request.timeout_ms = 10000;
    if (ask(play, node, &request))
        fail_msg("%s: %s %s", steps, err_code(play->err), play->text);
}

static const struct topology *newest(const struct play *play)
{
    const struct topology *newest = NULL;

    for (uint32_t i = 0; i < sim_nodes(play->sim); i++) {
        const struct topology *topology =
            host_node(play->sim, i) ? node_topology(host_node(play->sim, i)) : NULL;

        if (topology && (!newest || topology->epoch > newest->epoch))
            newest = topology;
    }
    return newest;
}

static bool holds(const struct play *play, uint32_t node)
{
    const struct store *store = host_store(play->sim, node);
    bool any = false;

    for (uint32_t shard = 0; store && shard < store_shards(store); shard++)
        any |= store_clock(store, shard)->count > 0;
    return any;
}

// Writes and reads go on until nothing moves any more.
static uint32_t until_quiet(struct play *play, uint32_t node, uint32_t value)
{
    for (uint32_t round = 0; round < 400; round++) {
        for (uint32_t key = 0; key < KEYS; key += 7)
            put(play, node, key, value + round);
        for (uint32_t key = 0; key < KEYS; key++)
            get(play, node, key, key % 7 ? key : value + round);
        sim_run(play->sim, sim_now_us(play->sim) + SECOND / 4);
        if (newest(play)->handover_count == 0 && !newest(play)->copies && round > 20)
            return value + round;
    }
    fail_msg("still moving: %u places", newest(play)->handover_count);
    return 0;
}

static void joins_and_leaves(void **state)
{
    struct play play;
    uint32_t value = 1000;

    (void)state;
    begin(&play, 3, 8, 3);
    for (uint32_t key = 0; key < KEYS; key++)
        put(&play, key % 3, key, key);
    assert_int_equal(host_start(play.sim, 3), 0);
    sim_run(play.sim, sim_now_us(play.sim) + 3 * SECOND);
    commit(&play, 1, "join n4");
    value = until_quiet(&play, 0, value);
    assert_int_equal(newest(&play)->member_count, 4);
    for (int i = 0; i < 4; i++)
        assert_int_equal(topology_owned(newest(&play), i), 6);
    commit(&play, 3, "leave n1");
    value = until_quiet(&play, 2, value + 1);
    sim_run(play.sim, sim_now_us(play.sim) + 20 * SECOND);
    assert_int_equal(newest(&play)->member_count, 3);
    assert_false(holds(&play, 0));
    get(&play, 0, 1, 1);
    end(&play);
}

// Virtual microseconds that a write of a new key and a read of all its copies take.
static uint64_t all_copies_us(struct play *play, uint32_t key)
{
    uint64_t from_us = sim_now_us(play->sim);
    char name[16];

    snprintf(name, sizeof name, "new%u", key);
    for (int writes = 1; writes >= 0; writes--) {
        struct request request;

        request_init(&request, writes ? METHOD_PUT : METHOD_GET);
        request.bucket = slice_of_text("b");
        request.key = request.write.value = slice_of_text(name);
        request.r = request.w = request.pr = request.pw = LEVEL_ALL;
        if (ask(play, key % 3, &request))
            fail_msg("%s: %s %s", name, err_code(play->err), play->text);
    }
    return sim_now_us(play->sim) - from_us;
}

// Fills of other shards use up the budget, and more wait than are pulled at one time.
static void taking_over_waits_for_no_fill(void **state)
{
    struct play play;
    uint32_t key = 0;

    (void)state;
    begin_within(&play, 3, 32, 3, 300);
    while (key < 2000)
        (void)all_copies_us(&play, key++);
    assert_int_equal(host_start(play.sim, 3), 0);
    sim_run(play.sim, sim_now_us(play.sim) + 3 * SECOND);
    commit(&play, 0, "join n4");
    while (newest(&play)->handover_count) {
        assert_in_range(all_copies_us(&play, key++), 0, SECOND / 20);
        assert_in_range(key, 0, 5000);
        sim_run(play.sim, sim_now_us(play.sim) + SECOND / 50);
    }
    end(&play);
}

// n2 needs 2,000 writes before it can serve its shards again, and fetches them past a budget of 30
// keys a second. Neither n2 nor its sources may then suspend repair to make up for them.
static void taking_over_leaves_no_debt(void **state)
{
    struct play play;

    (void)state;
    begin_within(&play, 3, 64, 3, 30);
    sim_run(play.sim, sim_now_us(play.sim) + 3 * SECOND);
    host_stop(play.sim, 1, HOST_KILLED);
    for (uint32_t key = 0; key < 3000; key++) {
        struct request request;

        request_init(&request, METHOD_PUT);
        request.bucket = slice_of_text("b");
        request.key = request.write.value = (struct slice){(const uint8_t *)&key, sizeof key};
        assert_int_equal(ask(&play, 0, &request), 0);
    }
    assert_int_equal(host_start(play.sim, 1), 0);
    sim_run(play.sim, sim_now_us(play.sim) + 3 * SECOND);
    commit(&play, 0, "copies 2");
    sim_run(play.sim, sim_now_us(play.sim) + 20 * SECOND);
    assert_int_equal(newest(&play)->replicas, 2);
    assert_int_equal(newest(&play)->handover_count, 0);
    for (uint32_t node = 0; node < 3; node++)
        assert_true(repair_allows(host_node(play.sim, node)));
    end(&play);
}

// What a node owns no more it does not keep.
static void only_owners_hold(const struct play *play)
{
    const struct topology *topology = newest(play);

    for (uint32_t node = 0; node < NODES; node++) {
        const struct store *store = host_store(play->sim, node);
        int member = topology_member(topology, host_member(play->sim, node)->id);

        assert_true(!store || store_shards(store) == topology->shards || !store_shards(store));
        for (uint32_t shard = 0; store && shard < store_shards(store); shard++)
            assert_true(topology_rank(topology, shard, member) >= 0 ||
                        store_clock(store, shard)->count == 0);
    }
}

static void one_node_becomes_three(void **state)
{
    struct play play;
    uint32_t value = 1000;

    (void)state;
    begin(&play, 1, 4, 1);
    for (uint32_t key = 0; key < KEYS; key++)
        put(&play, 0, key, key);
    for (uint32_t node = 1; node < 3; node++)
        assert_int_equal(host_start(play.sim, node), 0);
    sim_run(play.sim, sim_now_us(play.sim) + 3 * SECOND);
    commit(&play, 0, "join n2\njoin n3\ncopies 3");
    value = until_quiet(&play, 0, value);
    assert_int_equal(newest(&play)->replicas, 3);
    for (int i = 0; i < 3; i++)
        assert_int_equal(topology_owned(newest(&play), i), 4);
    commit(&play, 2, "double\ncopies 2");
    value = until_quiet(&play, 1, value + 1);
    assert_int_equal(newest(&play)->replicas, 2);
    assert_int_equal(newest(&play)->shards, 8);
    for (int i = 0; i < 3; i++)
        assert_in_range(topology_owned(newest(&play), i), 5, 6);
    sim_run(play.sim, sim_now_us(play.sim) + 20 * SECOND);
    only_owners_hold(&play);
    get(&play, 0, 1, 1);
    end(&play);
}

// Its places are given to others, and when it comes after all it gives back what it has, and goes.
static void dead_member_comes_back(void **state)
{
    struct play play;
    uint32_t value = 1000;

    (void)state;
    begin(&play, 4, 8, 3);
    for (uint32_t key = 0; key < KEYS; key++)
        put(&play, key % 3, key, key);
    host_stop(play.sim, 3, HOST_KILLED);
    sim_run(play.sim, sim_now_us(play.sim) + 5 * SECOND);
    commit(&play, 0, "remove n4 --dead");
    value = until_quiet(&play, 0, value);
    assert_int_equal(newest(&play)->member_count, 4);
    assert_int_equal(
        topology_owned(newest(&play), topology_member(newest(&play), host_member(play.sim, 3)->id)),
        0);
    assert_int_equal(host_start(play.sim, 3), 0);
    sim_run(play.sim, sim_now_us(play.sim) + 30 * SECOND);
    assert_int_equal(newest(&play)->member_count, 3);
    assert_false(holds(&play, 3));
    get(&play, 3, 1, 1);
    end(&play);
}

// Six nodes with four processes each.
static void begin_large(struct play *play, uint32_t shards)
{
    struct sim_settings settings;

    sim_settings_init(&settings);
    settings.nodes = 24;
    settings.host_labels = 6;
    settings.has_processes = true;
    settings.calm_us = 70 * SECOND;
    settings.data = play;
    settings.calls.reply = on_reply;
    *play = (struct play){.sim = sim_new(&settings)};
    assert_int_equal(sim_init(play->sim, shards, 3), 0);
}

static void until_left(struct play *play, uint32_t seconds)
{
    while (newest(play)->member_count > 20 && seconds--)
        sim_run(play->sim, sim_now_us(play->sim) + SECOND);
    assert_int_equal(newest(play)->member_count, 20);
}

// In the second run, each node can handle only 50 messages a second.
static void a_leave_takes_few_epochs(void **state)
{
    (void)state;
    for (uint32_t service_us = 0; service_us <= 20000; service_us += 20000) {
        const struct sim_traffic *traffic;
        struct play play;

        begin_large(&play, 64);
        commit(&play, 0, "leave n2");
        play.sim->settings.service_us = service_us;
        until_left(&play, 60);
        traffic = sim_counts(play.sim)->traffic;
        assert_in_range(newest(&play)->epoch, 5, 12);
        assert_in_range(traffic[MESSAGE_ACCEPT].count + traffic[MESSAGE_TOPOLOGY].count, 0,
                        60 * 24);
        end(&play);
    }
}

// The cluster has more members than a rebuild can read from. The flipped bit is in the key's name,
// and then in its version.
static void a_lost_write_delays_no_transfer(void **state)
{
    (void)state;
    for (size_t offset = 10; offset <= 20; offset += 10) {
        struct play play;
        char step[32] = "";

        begin_large(&play, 1);
        put(&play, 0, 0, 0);
        sim_run(play.sim, sim_now_us(play.sim) + 2 * SECOND);
        for (uint32_t node = 0; node < sim_nodes(play.sim); node++)
            store_checkpoint(host_store(play.sim, node));
        sim_run(play.sim, sim_now_us(play.sim) + SECOND);
        for (uint32_t node = 0; node < sim_nodes(play.sim); node++) {
            struct tree *tree = play.sim->hosts[node].tree;
            struct slice record[2] = {0};

            if (tree->calls->next(tree, TREE_OBJECTS, record[0], record))
                continue;
            assert_true(tree_memory_flip(tree, TREE_OBJECTS, record[0], offset));
            snprintf(step, sizeof step, "leave n%u", node % 6 + 1);
        }
        commit(&play, 0, step);
        until_left(&play, 25);
        assert_true(sim_counts(play.sim)->alarms > 0);
        end(&play);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(joins_and_leaves),
                                       cmocka_unit_test(taking_over_waits_for_no_fill),
                                       cmocka_unit_test(taking_over_leaves_no_debt),
                                       cmocka_unit_test(one_node_becomes_three),
                                       cmocka_unit_test(dead_member_comes_back),
                                       cmocka_unit_test(a_leave_takes_few_epochs),
                                       cmocka_unit_test(a_lost_write_delays_no_transfer)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
