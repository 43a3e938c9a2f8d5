// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/redis/upgrade.h"

#include "base/check.h"
#include "sim/cluster/world/host.h"
#include "sim/faults/redis/client.h"
#include "sim/faults/redis/cluster.h"

#include <inttypes.h>

enum { CRASH_US = 1500000, SETTLE_US = 15000000 };

// Each step is `command=the start of its reply`.
#define SCRIPT "EVAL return(redis.call('incr',KEYS[1])) 1 n"
static const char *const old_steps[] = {"QUORATE LEVEL all all=+OK",
                                        "SET text old=+OK",
                                        "INCR n=:1",
                                        "INCR gone=:1",
                                        "SET late 5=+OK",
                                        "HSET hash a 1 b 2=:2",
                                        NULL};
// The minority is down for this put, and its increment must still count.
static const char *const missed_steps[] = {"QUORATE LEVEL 2 2=+OK", "SET late 100=+OK", NULL};
static const char *const minority_steps[] = {"QUORATE LEVEL 1 1=+OK",
                                             "INCR late=:6",
                                             "GET text=$3",
                                             "SET text newer EX 900=+OK",
                                             "INCR n=:2",
                                             "HSET hash c 3 d 4=:2",
                                             "HDEL hash a b=:2",
                                             "SADD set a=:1",
                                             "SPOP set=$1",
                                             "ZADD board 1 a=-",
                                             "EXPIRE hash 1=-",
                                             (SCRIPT "=-"),
                                             NULL};
static const char *const majority_steps[] = {
    (SCRIPT "=:3"), "INCR n=:4", "DEL gone=:1", "ZADD board 1 a=:1", "EXPIRE hash 900=:1", NULL};
static const char *const final_steps[] = {"QUORATE LEVEL all all=+OK",
                                          "GET text=$5",
                                          (SCRIPT "=:5"),
                                          "EXISTS gone set=:0",
                                          "HLEN hash=:2",
                                          "INCR late=:102",
                                          "TTL hash=:8",
                                          "ZCARD board=:1",
                                          NULL};

struct upgrade {
    struct redis_cluster cluster; // first, because it is the data of the world's calls
    struct verdict *verdict;
    const char *step;
};

static void reply_check(void *data, uint32_t at, const struct redis_reply *reply)
{
    const struct upgrade *run = data;

    (void)at;
    if (!redis_text_begins(reply->raw, strchr(run->step, '=') + 1))
        verdict_add(run->verdict, VERDICT_REDIS, "upgrade: %s gets %.*s", run->step,
                    (int)reply->raw.size, reply->raw.size ? (const char *)reply->raw.data : "");
}

static void stage_run(struct upgrade *run, uint32_t via, const char *const *steps,
                      uint32_t finalized)
{
    struct sim *sim = run->cluster.sim;
    struct redis_client client = {
        .ports = &run->cluster.ports, .node = via, .reply = reply_check, .data = run};

    rng_init(&client.rng, sim_now_us(sim));
    sim_run(sim, sim_now_us(sim) + SETTLE_US);
    for (uint32_t i = 0; i < sim_nodes(sim); i++) {
        if (host_node(sim, i) && node_topology(host_node(sim, i))->finalized != finalized)
            verdict_add(run->verdict, VERDICT_STATE, "upgrade: n%" PRIu32 " %s", i + 1,
                        finalized ? "is not finalized" : "is finalized too early");
    }
    while ((run->step = *steps++) && !verdict_count(run->verdict)) {
        (void)redis_client_add(&client, slice_of(run->step, strcspn(run->step, "=")));
        redis_client_send(&client, SETTLE_US);
        while (client.count)
            (void)sim_step(sim, UINT64_MAX);
    }
    redis_client_disconnect(&client);
    sim_run(sim, sim_now_us(sim) + SETTLE_US); // until no timer refers to the client
    redis_client_done(&client);
}

static void nodes_start(struct sim *sim, uint32_t first, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        check(host_start(sim, (first + i) % sim_nodes(sim)) == 0);
}

bool upgrade_check(uint64_t seed, struct verdict *verdict)
{
    struct upgrade run = {.verdict = verdict};
    struct sim_settings settings;
    uint32_t first, majority;
    struct sim *sim;
    struct rng rng;

    rng_init(&rng, rng_mix(seed));
    sim_settings_init(&settings);
    settings.seed = seed;
    settings.nodes = 3 + (uint32_t)rng_below(&rng, 3);
    settings.disk_us = 200U << rng_below(&rng, 9);
    settings.finalizes = false;
    first = (uint32_t)rng_below(&rng, settings.nodes);
    majority = settings.nodes / 2 + 1;
    redis_cluster_init(&run.cluster, &settings, verdict);
    sim = run.cluster.sim;
    check(sim_init(sim, 2, settings.nodes) == 0);
    stage_run(&run, first, old_steps, 0);
    for (uint32_t i = 0; i < majority - 1; i++)
        host_stop(sim, (first + i) % settings.nodes, HOST_KILLED);
    stage_run(&run, (first + majority) % settings.nodes, missed_steps, 0);
    for (uint32_t i = 0; i < settings.nodes; i++)
        host_stop(sim, i, HOST_KILLED);
    nodes_start(sim, first, majority - 1);
    stage_run(&run, first, minority_steps, 0);
    nodes_start(sim, first, majority);
    for (uint64_t crashes = rng_below(&rng, 4); crashes; crashes--) {
        sim_run(sim, sim_now_us(sim) + rng_below(&rng, CRASH_US));
        host_stop(sim, (first + (uint32_t)rng_below(&rng, majority)) % settings.nodes, HOST_KILLED);
        nodes_start(sim, first, majority);
    }
    stage_run(&run, first, majority_steps, FINALIZED_0_6);
    nodes_start(sim, first, settings.nodes);
    stage_run(&run, (first + majority) % settings.nodes, final_steps, FINALIZED_0_6);
    redis_cluster_done(&run.cluster);
    return !verdict_count(verdict);
}
