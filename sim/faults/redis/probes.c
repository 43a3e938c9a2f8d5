// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/redis/probes.h"

#include "base/check.h"
#include "node/data/typed.h"
#include "sim/cluster/world/host.h"
#include "sim/faults/redis/client.h"

enum { KEYS = 6, PATIENCE_US = 60000000, NOTICE_US = 3000000 };

struct prober {
    struct redis_client client;
    struct sim *sim;
    struct arena arena;
    int64_t time_us; // of the last block
    bool has_failed, is_reordered;
};

static void answered(void *data, uint32_t at, const struct redis_reply *reply)
{
    struct prober *probe = data;
    const struct redis_reply *time;
    int64_t seconds, time_us;

    (void)at;
    probe->has_failed |= reply->type <= TYPE_ERROR;
    if (reply->type != TYPE_LIST)
        return;
    check(reply->count && reply->items->count == 2);
    time = reply->items->items;
    check(typed_integer(time[0].text, &seconds) && typed_integer(time[1].text, &time_us));
    time_us += seconds * 1000000;
    probe->is_reordered |= time_us < probe->time_us;
    probe->time_us = time_us;
}

static void probe_init(struct prober *probe, struct redis_cluster *cluster, struct rng *rng)
{
    *probe =
        (struct prober){.sim = cluster->sim,
                        .client = {.ports = &cluster->ports, .reply = answered, .data = probe}};
    // The odd nodes let blocks overlap (port.c).
    probe->client.node = (uint32_t)rng_below(rng, sim_nodes(cluster->sim)) & ~1u;
    rng_init(&probe->client.rng, rng_u64(rng));
}

static void probe_add(struct prober *probe, const char *command)
{
    (void)redis_client_add(&probe->client, slice_of_text(command));
}

// Sends the pipeline, and returns whether all its commands have succeeded.
static bool probe_run(struct prober *probe)
{
    probe->has_failed = false;
    redis_client_send(&probe->client, PATIENCE_US);
    while (probe->client.count)
        check(sim_step(probe->sim, UINT64_MAX));
    return !probe->has_failed;
}

// TIME tells when each block ran at its leader.
static void block_order_check(struct prober *probe, struct verdict *verdict)
{
    for (int key = 0; key < KEYS; key++) {
        probe_add(probe, "multi");
        probe_add(probe, "time");
        probe_add(probe, arena_text(&probe->arena, "incr probe%d", key));
        probe_add(probe, "exec");
    }
    if (!probe_run(probe) || probe->is_reordered)
        verdict_add(verdict, VERDICT_REDIS, "a pipelined block fails, or overtakes an earlier one");
}

static void script_compare(struct prober *probe, const char *level, const char *name, int key,
                           struct verdict *verdict)
{
    probe_add(probe, arena_text(&probe->arena, "quorate level %s", level));
    probe_add(probe, arena_text(&probe->arena, "%s probe%d", name, key));
    if (!probe_run(probe))
        return;
    probe_add(probe, arena_text(&probe->arena, "eval return(redis.call('%s',KEYS[1])) 1 probe%d",
                                name, key));
    if (!probe_run(probe))
        verdict_add(verdict, VERDICT_REDIS,
                    "with one node stopped, '%s' succeeds at the level '%s', but fails in a script",
                    name, level);
}

static void stopped_node_check(struct prober *probe, struct verdict *verdict)
{
    host_terminate(probe->sim, (probe->client.node + 1) % sim_nodes(probe->sim));
    sim_run(probe->sim, sim_now_us(probe->sim) + NOTICE_US);
    for (int key = 0; key < KEYS; key++) {
        script_compare(probe, "one all", "incr", key, verdict);
        script_compare(probe, key % 2 ? "one all" : "all one", "get", key, verdict);
    }
}

void probes_check(struct redis_cluster *cluster, struct rng *rng, struct verdict *verdict)
{
    struct prober probe;

    probe_init(&probe, cluster, rng);
    block_order_check(&probe, verdict);
    stopped_node_check(&probe, verdict);
    redis_client_disconnect(&probe.client);
    redis_client_done(&probe.client);
    arena_done(&probe.arena);
}
