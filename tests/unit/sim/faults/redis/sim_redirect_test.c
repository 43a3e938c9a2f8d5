// SPDX-License-Identifier: Apache-2.0
// A cluster client on a simulated cluster with `redis-cluster = redirect`. It reloads its slot map
// only after MOVED or a connection error. Arguments: the first and the last seed.
#include "node/data/group.h"
#include "sim/cluster/world/host.h"
#include "sim/cluster/world/net.h"
#include "sim/faults/redis/cluster.h"
#include "sim/faults/redis/reply.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { NODES = 4, SHARDS = 8, KEYS = 24, SECOND_US = 1000000 };

static uint64_t first = 1, last = 2;

static struct {
    struct redis_cluster cluster;
    struct verdict verdict;
    struct rng rng;
    struct arena arena;
    uint8_t masters[SLOTS];
    uint32_t known;     // bits of the nodes in that map
    uint32_t redirects; // replies, including those within pipelines
} run;

static void pass(uint64_t us)
{
    sim_run(run.cluster.sim, sim_now_us(run.cluster.sim) + us);
}

static void ignore(void *data)
{
    (void)data;
}

static struct redis_link *dial(uint32_t node)
{
    return redis_link_open(&run.cluster.ports, node, ignore, NULL);
}

static bool is_moved(struct redis_reply reply)
{
    return reply.type == TYPE_ERROR && redis_text_begins(reply.text, "MOVED ");
}

// Sends the lines in one segment, with K replaced by the key's letter. Returns the last reply.
static struct redis_reply ask(struct redis_link *link, const char *lines, int key)
{
    struct redis_reply reply = {0};
    size_t parsed = link->received, size = strlen(lines), left = 0;
    char text[128];

    for (size_t i = 0; i < size; i++) {
        text[i] = (char)(lines[i] == 'K' ? 'a' + key : lines[i]);
        left += lines[i] == '\n';
    }
    redis_link_write(link, slice_of(text, size));
    while (left && !link->is_ended) {
        if (parsed == link->received ||
            redis_reply_parse(slice_of(link->output.data + parsed, link->received - parsed),
                              &run.arena, &reply)) {
            (void)sim_step(run.cluster.sim, UINT64_MAX);
            continue;
        }
        parsed += reply.raw.size;
        run.redirects += is_moved(reply);
        left -= 1;
    }
    return left ? (struct redis_reply){.type = TYPE_LOST} : reply;
}

// Each request has a new connection, as with a pool, so that the rate limit cannot end a circle.
static struct redis_reply ask_once(uint32_t node, const char *lines, int key)
{
    struct redis_link *link = dial(node);
    struct redis_reply reply = ask(link, lines, key);

    redis_link_abort(link);
    return reply;
}

static uint32_t node_in(struct slice text)
{
    return (uint32_t)(((const char *)memrchr(text.data, '.', text.size))[1] - '1');
}

static uint32_t master_of(int key)
{
    return run.masters[group_slot(slice_of(&(char){(char)('a' + key)}, 1))];
}

static void map_load(uint32_t node)
{
    struct redis_reply reply = ask_once(node, "cluster slots\n", 0);

    run.known = 0;
    for (uint32_t i = 0; i < reply.count; i++) {
        const struct redis_reply *range = reply.items[i].items;
        uint32_t master = node_in(range[2].items[0].text);

        assert_int_equal(reply.items[i].count, 3); // it names no replica
        memset(run.masters + range[0].number, (int)master,
               (size_t)(range[1].number - range[0].number + 1));
        run.known |= 1U << master;
    }
}

// Follows redirects, and returns the last node. Only a new epoch may send it to a node twice.
static uint32_t chain_follow(uint32_t node, int key)
{
    uint64_t epochs[NODES] = {0};
    struct redis_reply reply;

    while (is_moved(reply = ask_once(node, "get K\n", key))) {
        uint64_t epoch = node_topology(host_node(run.cluster.sim, node))->epoch;

        assert_true(epoch > epochs[node]);
        epochs[node] = epoch;
        node = node_in(reply.text);
    }
    return node;
}

static void traffic(uint64_t us)
{
    for (uint64_t end_us = sim_now_us(run.cluster.sim) + us; sim_now_us(run.cluster.sim) < end_us;
         pass(us / 40)) {
        uint32_t node = (uint32_t)rng_below(&run.rng, NODES), before = run.redirects;
        int key = (int)rng_below(&run.rng, KEYS);

        (void)ask_once(node, "exists K\nset K 1\nget K\n", key);
        assert_int_equal(run.redirects, before);
        (void)chain_follow(node, key);
    }
}

static void listing_check(void)
{
    uint32_t listed = 0, before;

    for (int key = 0; key < KEYS; key++) {
        uint32_t node = master_of(key);

        if (ask_once(node, "get K\n", key).type <= TYPE_ERROR)
            map_load(host_node(run.cluster.sim, node) ? node : (node + 1) % 3);
    }
    before = run.redirects;
    for (int key = 0; key < KEYS; key++)
        assert_int_equal(ask_once(master_of(key), "exists K\n", key).number, 1);
    assert_int_equal(run.redirects, before);
    for (uint32_t node = 0; node < NODES; node++)
        listed += run.known >> node & 1 ? ask_once(node, "keys *\n", 0).count : 0;
    assert_int_equal(listed, KEYS);
}

static void run_begin(uint64_t seed)
{
    struct sim_settings settings;

    memset(&run, 0, sizeof run);
    rng_init(&run.rng, seed);
    sim_settings_init(&settings);
    settings.seed = seed;
    settings.nodes = NODES;
    settings.founders = NODES - 1;
    run.cluster.ports.redirects = true;
    redis_cluster_init(&run.cluster, &settings, &run.verdict);
    assert_int_equal(sim_init(run.cluster.sim, SHARDS, 3), 0);
    assert_int_equal(host_start(run.cluster.sim, NODES - 1), 0);
    pass(UINT64_C(5) * SECOND_US);
    for (int key = 0; key < KEYS; key++)
        assert_int_equal(ask_once(0, "set K 1\n", key).type, TYPE_TEXT);
    map_load(0);
}

static void run_end(void)
{
    redis_cluster_done(&run.cluster);
    arena_done(&run.arena);
    assert_int_equal(verdict_discard(&run.verdict), 0);
}

static void plan_commit(const char *steps)
{
    struct request request;

    request_init(&request, METHOD_PLAN);
    request.plan.action = PLAN_COMMIT;
    request.plan.steps = slice_of_text(steps);
    redis_cluster_ask(&run.cluster, 0, &request);
    while (run.cluster.is_asking)
        (void)sim_step(run.cluster.sim, UINT64_MAX);
    assert_int_equal(run.cluster.failures, 0);
}

static void a_client_follows_a_kill_a_restart_and_a_join(void **state)
{
    const uint64_t phase_us = UINT64_C(20) * SECOND_US;

    (void)state;
    for (uint64_t seed = first; seed <= last; seed++) {
        run_begin(seed);
        listing_check();
        host_stop(run.cluster.sim, (uint32_t)(seed % 3), HOST_KILLED);
        traffic(phase_us);
        listing_check();
        assert_int_equal(host_start(run.cluster.sim, (uint32_t)(seed % 3)), 0);
        traffic(phase_us);
        listing_check();
        plan_commit("join n4");
        for (uint32_t i = 0; i < 2 * NODES; i++) { // the nodes disagree about who is alive
            net_call_dead(run.cluster.sim, i % NODES,
                          (i + 1 + (uint32_t)rng_below(&run.rng, NODES - 1)) % NODES,
                          sim_now_us(run.cluster.sim) + phase_us / 4);
            traffic(phase_us / 10);
        }
        traffic(2 * phase_us);
        listing_check();
        assert_int_equal(run.known, (1U << NODES) - 1);
        run_end();
    }
}

static void only_a_lone_read_is_redirected(void **state)
{
    static const char *const served[] = {
        "set K 1\n", "getex K\n", "get K\nget K\n", "mget K other\n", "ping\nget", " K\n",
        "multi\n",   "get K\n",   "exec\n",         "watch K\n",      "get K\n",   "unwatch\n"};
    struct redis_link *link;

    (void)state;
    run_begin(1);
    link = dial((master_of(0) + 1) % 3);
    for (size_t i = 0; i < sizeof served / sizeof *served; i++)
        assert_true(ask(link, served[i], 0).type > TYPE_ERROR);
    assert_int_equal(run.redirects, 0);
    assert_int_equal(node_in(ask(link, "get K\n", 0).text), master_of(0));
    for (int i = 0; i < 20; i++)
        (void)ask(link, "ttl K\n", 0);
    assert_int_equal(run.redirects, 10);
    pass(SECOND_US);
    (void)ask(link, "client setinfo lib-name Lettuce(spring)\n", 0);
    assert_int_equal(node_in(ask(link, "get K\n", 0).text), link->node);
    assert_true(slice_is(ask(link, "get K\n", 0).text, "1"));
    run.cluster.ports.sessions[link->node].may_redirect = false;
    assert_true(slice_is(ask_once(link->node, "get K\n", 0).text, "1"));
    run_end();
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_client_follows_a_kill_a_restart_and_a_join),
        cmocka_unit_test(only_a_lone_read_is_redirected),
    };

    if (argc == 3) {
        first = strtoull(argv[1], NULL, 10);
        last = strtoull(argv[2], NULL, 10);
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
