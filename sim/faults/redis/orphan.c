// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/redis/orphan.h"

#include "base/check.h"
#include "node/core/shard/first.h"
#include "sim/cluster/world/host.h"
#include "sim/faults/redis/client.h"
#include "sim/faults/redis/cluster.h"

enum { TRIALS = 4, ACCEPT_US = 150000, REMOVAL_US_MAX = 3000000, SETTLE_US = 20000000 };

#define SCRIPT "EVAL return(redis.call(unpack(ARGV))) 1 k "
static const struct form {
    const char *commit, *removal;
} forms[] = {{SCRIPT "HSET k a 1 b 2", "DEL k"},
             {SCRIPT "HSET k a 1 b 2", "HDEL k a b"},
             {SCRIPT "HSET k a 1", "PEXPIRE k 100"},
             {SCRIPT "SADD k a", "SREM k a"},
             {SCRIPT "SADD k a", "UNLINK k {k}other"},
             {SCRIPT "ZADD k 1 a", "ZREM k a"},
             {SCRIPT "INCR k", "FLUSHDB"},
             {"APPEND k a", "PEXPIRE k 100"},
             {"APPEND k a", "GETEX k PX 100"},
             {"SETNX k a", "SET k b PX 100"}};

struct orphan {
    struct redis_cluster cluster; // first, because it is the data of the world's calls
    struct redis_client client;
    uint32_t acceptors;       // bits of the nodes that get the proposal; 0: no message is lost
    bool has_failed, is_zero; // the last reply
};

static bool is_lost(void *data, uint32_t from, uint32_t to, const struct message *message)
{
    const struct orphan *run = data;

    (void)from;
    return run->acceptors && (message->kind == MESSAGE_DECIDED ||
                              (message->kind == MESSAGE_DECIDE && !(run->acceptors >> to & 1)));
}

static void reply_keep(void *data, uint32_t at, const struct redis_reply *reply)
{
    struct orphan *run = data;

    (void)at;
    run->has_failed = reply->type <= TYPE_ERROR;
    run->is_zero = slice_is(reply->raw, ":0\r\n");
}

static void pass(struct orphan *run, uint64_t us)
{
    sim_run(run->cluster.sim, sim_now_us(run->cluster.sim) + us);
}

static void command_send(struct orphan *run, const char *command)
{
    (void)redis_client_add(&run->client, slice_of_text(command));
    redis_client_send(&run->client, SETTLE_US);
}

static void reply_await(struct orphan *run)
{
    while (run->client.count)
        (void)sim_step(run->cluster.sim, UINT64_MAX);
}

// Makes a second attempt, because the leader can change during the first.
static bool command_run(struct orphan *run, const char *command)
{
    run->has_failed = true;
    for (int attempt = 0; attempt < 2 && run->has_failed; attempt++) {
        command_send(run, command);
        reply_await(run);
    }
    return !run->has_failed;
}

// A majority accepts the proposal, so that every majority read meets it. Returns what went wrong.
static const char *trial_run(struct orphan *run, const struct form *form)
{
    struct sim *sim = run->cluster.sim;
    struct rng *rng = &run->client.rng;
    uint32_t nodes = sim_nodes(sim), leader = 0;

    while (leader + 1 < nodes && !leader_is_self(host_node(sim, leader), 0))
        leader += 1;
    redis_client_disconnect(&run->client);
    run->client.node = (leader + 1 + (uint32_t)rng_below(rng, nodes - 1)) % nodes;
    if (!command_run(run, "SETNX term 1"))
        return "no term begins";
    for (run->acceptors = 1U << leader; (uint32_t)__builtin_popcount(run->acceptors) <= nodes / 2;)
        run->acceptors |= 1U << rng_below(rng, nodes);
    command_send(run, form->commit);
    pass(run, ACCEPT_US);
    host_stop(sim, leader, HOST_KILLED);
    run->acceptors = 0;
    reply_await(run);
    if (rng_below(rng, 2))
        check(host_start(sim, leader) == 0);
    pass(run, rng_below(rng, REMOVAL_US_MAX));
    if (!command_run(run, form->removal))
        return "the removal fails";
    check(host_start(sim, leader) == 0);
    pass(run, SETTLE_US);
    return command_run(run, SCRIPT "EXISTS k") && run->is_zero ? NULL : "the key is back";
}

void orphan_check(uint64_t seed, struct verdict *verdict)
{
    struct orphan run = {
        .client = {.ports = &run.cluster.ports, .reply = reply_keep, .data = &run}};
    struct rng *rng = &run.client.rng;
    struct sim_settings settings;
    const char *why = NULL;

    rng_init(rng, rng_mix(seed ^ 0x0f4a));
    sim_settings_init(&settings);
    settings.seed = seed;
    settings.nodes = 3 + (uint32_t)rng_below(rng, 3);
    settings.disk_us = 200U << rng_below(rng, 7);
    settings.calls.drops = is_lost;
    redis_cluster_init(&run.cluster, &settings, verdict);
    check(sim_init(run.cluster.sim, 1, settings.nodes) == 0);
    pass(&run, SETTLE_US);
    for (int trial = 0; trial < TRIALS && !why; trial++) {
        const struct form *form = &forms[rng_below(rng, sizeof forms / sizeof *forms)];

        why = trial_run(&run, form);
        if (why)
            verdict_add(verdict, VERDICT_ABANDONED, "'%s' follows a crash during '%s': %s",
                        form->removal, form->commit, why);
    }
    redis_cluster_done(&run.cluster);
    redis_client_done(&run.client);
}
