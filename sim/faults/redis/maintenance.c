// SPDX-License-Identifier: Apache-2.0
// Clients at every node contend for two keys. Each command on a counter adds one and returns the
// total, so the replies must be distinct, follow real time and leave no gap. Each HSET gives all
// fields of a hash one value, so a read must not show two.
#include "sim/faults/redis/maintenance.h"

#include "base/check.h"
#include "node/core/relay/transition.h"
#include "node/core/runtime/machine.h"
#include "node/data/planner/sample.h"
#include "node/data/typed.h"
#include "sim/cluster/world/host.h"
#include "sim/cluster/world/net.h"
#include "sim/faults/redis/client.h"
#include "sim/faults/redis/cluster.h"
#include "sim/faults/redis/probes.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { KEYS = 2, CALLERS = 12, SHARDS = 4, SECOND_US = 1000000, PATIENCE_US = 60 * SECOND_US };
enum { BURST_US = 60000, REST_US = 300000 }; // clients are busy only around a change of leader

// The commands of a key. `@` stands for its name, and `#` for a unique number.
static const char *const mixes[][2] = {
    {"INCR @", "INCR @"},
    {"HINCRBY @ n 1", "HINCRBY @ n 1"},
    {"INCR @", "INCRBYFLOAT @ 1"},
    {"INCR @", "EVAL return(redis.call('incr',KEYS[1])) 1 @"},
    {"HINCRBY @ n 1", "EVAL return(redis.call('hincrby',KEYS[1],'n',1)) 1 @"},
    {"HSET @ a # b # c #", "HVALS @"},
    {"MSET {@}a # {@}b # {@}c #", "MGET {@}a {@}b {@}c"},
    {"INCR @", "GET @"}};

// Only slow_nodes_check uses the last one.
enum { MIXES = sizeof mixes / sizeof *mixes, COUNTER_MIXES = 5, READ_MIX = MIXES - 1 };

struct contended {
    uint32_t mix;
    uint64_t started, highest;
    struct clock totals; // as the dots of one actor
};

struct caller {
    struct maintenance *run;
    struct redis_client client;
    struct contended *key;
    const char *command;
    uint64_t floor; // the highest total that had been returned when the command began
    uint64_t sent_us;
};

struct maintenance {
    struct redis_cluster cluster; // first, because it is the data of the world's calls
    struct rng rng;
    struct verdict *verdict;
    struct contended keys[KEYS];
    struct caller callers[CALLERS];
    uint32_t apart_us[SIM_NODES_MAX * SIM_NODES_MAX];
    uint64_t closed; // a bit for each node whose clients send nothing
    uint64_t burst_end_us;
    const char *change;
    // For slow_nodes_check.
    bool has_slow_nodes;
    uint64_t excused_until_us; // commands that were sent earlier may fail or take long
    uint64_t latency_us_max;   // of the others; 0: no limit
};

// ---- clients ------------------------------------------------------------------------------------

static void caller_send(struct caller *caller)
{
    struct maintenance *run = caller->run;
    struct buffer words = {0};

    caller->command = mixes[caller->key->mix][rng_below(&run->rng, 2)];
    caller->floor = caller->key->highest;
    caller->sent_us = sim_now_us(run->cluster.sim);
    caller->key->started += 1;
    for (const char *at = caller->command; *at; at++) {
        if (*at == '@')
            buffer_add_format(&words, "k%d", (int)(caller->key - run->keys));
        else if (*at == '#')
            buffer_add_format(&words, "%" PRIu64, caller->key->started);
        else
            buffer_add_u8(&words, (uint8_t)*at);
    }
    (void)redis_client_add(&caller->client, buffer_slice(&words));
    redis_client_send(&caller->client, PATIENCE_US);
    buffer_done(&words);
}

static void caller_turn(void *data, uint64_t number)
{
    enum { THINK_US = 10000 };
    struct caller *caller = data;
    struct maintenance *run = caller->run;
    uint64_t now_us = sim_now_us(run->cluster.sim);

    if (!caller->client.count && !(run->closed >> caller->client.node & 1) &&
        (now_us < run->burst_end_us || now_us - caller->sent_us > REST_US))
        caller_send(caller);
    sim_call(run->cluster.sim, now_us + 1 + rng_below(&run->rng, THINK_US), caller_turn, caller,
             number);
}

static const char *total_check(struct caller *caller, const struct redis_reply *reply)
{
    struct contended *key = caller->key;
    struct dot total = {1, reply->type == TYPE_NUMBER
                               ? (uint64_t)reply->number
                               : strtoull((const char *)reply->text.data, NULL, 10)};

    if (total.counter <= caller->floor || clock_contains(&key->totals, total))
        return "repeats a total";
    (void)clock_add(&key->totals, total);
    if (total.counter > key->highest)
        key->highest = total.counter;
    return total.counter > key->started ? "skips a total" : NULL;
}

static const char *reply_check(struct caller *caller, const struct redis_reply *reply)
{
    const struct maintenance *run = caller->run;
    bool is_excused = caller->sent_us < run->excused_until_us;
    bool is_get = strcmp(caller->command, "GET @") == 0;
    int64_t total;

    if (is_get && reply->type == TYPE_NULL)
        return caller->floor ? "is stale" : NULL;
    if (reply->type <= TYPE_NULL)
        return is_excused ? NULL : "fails";
    if (!is_excused && run->latency_us_max &&
        sim_now_us(run->cluster.sim) - caller->sent_us > run->latency_us_max)
        return "waits for the slow node";
    if (is_get)
        return !typed_integer(reply->text, &total) || (uint64_t)total < caller->floor ? "is stale"
                                                                                      : NULL;
    if (caller->key->mix < COUNTER_MIXES || caller->key->mix == READ_MIX)
        return total_check(caller, reply);
    for (uint32_t i = 1; i < reply->count; i++) {
        if (!slice_equal(reply->items[0].raw, reply->items[i].raw))
            return "shows a part of a write";
    }
    return NULL;
}

static void caller_reply(void *data, uint32_t at, const struct redis_reply *reply)
{
    struct caller *caller = data;
    const char *wrong = reply_check(caller, reply);

    (void)at;
    if (wrong)
        verdict_add(caller->run->verdict, VERDICT_REDIS,
                    "maintenance (%s): at %" PRIu64 " us, %s at n%" PRIu32 " %s %.*s",
                    caller->run->change, sim_now_us(caller->run->cluster.sim), caller->command,
                    caller->client.node + 1, wrong, (int)reply->text.size,
                    reply->text.size ? (const char *)reply->text.data : "");
}

// Lets the clients of these nodes finish their commands and disconnect.
static void callers_close(struct maintenance *run, uint64_t nodes)
{
    run->closed = nodes;
    for (struct caller *caller = run->callers; caller < run->callers + CALLERS; caller++) {
        if (!(nodes >> caller->client.node & 1))
            continue;
        while (caller->client.count)
            (void)sim_step(run->cluster.sim, UINT64_MAX);
        redis_client_disconnect(&caller->client);
    }
}

// ---- the operator -------------------------------------------------------------------------------

static void pass(struct maintenance *run, uint64_t us)
{
    sim_run(run->cluster.sim, sim_now_us(run->cluster.sim) + us);
}

static void burst(struct maintenance *run)
{
    run->burst_end_us = sim_now_us(run->cluster.sim) + BURST_US;
}

static bool is_settled(const struct maintenance *run)
{
    for (uint32_t i = 0; i < sim_nodes(run->cluster.sim); i++) {
        const struct node *node = host_node(run->cluster.sim, i);

        if (node->is_restarting || !node->topology || node->topology->handover_count)
            return false;
    }
    return !run->cluster.is_asking && net_is_linked(run->cluster.sim);
}

static void settle(struct maintenance *run)
{
    uint64_t until_us = sim_now_us(run->cluster.sim) + PATIENCE_US;

    do
        pass(run, REST_US);
    while (!is_settled(run) && sim_now_us(run->cluster.sim) < until_us);
    if (!is_settled(run))
        verdict_add(run->verdict, VERDICT_STATE, "maintenance (%s) does not end", run->change);
    pass(run, BURST_US + rng_below(&run->rng, SECOND_US));
}

// The node's own clients return as soon as it can reach its peers.
static void restart(struct maintenance *run, uint32_t node)
{
    uint64_t until_us = sim_now_us(run->cluster.sim) + PATIENCE_US;

    run->change = "a stop";
    callers_close(run, UINT64_C(1) << node);
    burst(run);
    pass(run, BURST_US / 2);
    host_terminate(run->cluster.sim, node);
    while (host_state(run->cluster.sim, node) != HOST_DOWN)
        check(sim_step(run->cluster.sim, until_us));
    pass(run, rng_below(&run->rng, UINT64_C(4) * SECOND_US));
    run->change = "a start";
    check(host_start(run->cluster.sim, node) == 0);
    while (!net_is_linked(run->cluster.sim))
        check(sim_step(run->cluster.sim, until_us));
    run->closed = 0;
    burst(run);
}

static void plan_commit(struct maintenance *run, uint32_t node)
{
    const struct topology *topology = node_topology(host_node(run->cluster.sim, node));
    const struct member *member = host_member(run->cluster.sim, node);
    uint32_t loads[SHARDS], via = 0;
    struct buffer steps = {0};
    struct request request;

    if (topology_member(topology, member->id) < 0) {
        run->change = "a join";
        buffer_add_format(&steps, "join %s", member->name);
    } else if (topology->member_count > topology->replicas && rng_below(&run->rng, 3)) {
        run->change = "a leave";
        buffer_add_format(&steps, "leave %s", member->name);
    } else {
        run->change = "a balance";
        for (uint32_t shard = 0; shard < SHARDS; shard++)
            loads[shard] = 100000 / (1 + (uint32_t)rng_below(&run->rng, 20));
        sample_write_step(&(struct load_sample){.loads = loads, .first_percent = 90}, topology,
                          &steps);
    }
    while (topology_member(topology, host_member(run->cluster.sim, via)->id) < 0)
        via += 1;
    request_init(&request, METHOD_PLAN);
    request.plan.action = PLAN_COMMIT;
    request.plan.steps = buffer_slice(&steps);
    redis_cluster_ask(&run->cluster, via, &request);
    buffer_done(&steps);
}

// ---- slow nodes ---------------------------------------------------------------------------------

enum { FAST_US = 200, PAUSE_US = 300000, ONSET_US = 5 * SECOND_US };

static void verdicts_expect(struct maintenance *run, uint32_t slow, enum slow_reason reason)
{
    for (uint32_t i = 0; i < sim_nodes(run->cluster.sim); i++) {
        enum slow_reason found = node_slow_reason(host_node(run->cluster.sim, i));

        if (found != (i == slow ? reason : SLOW_NOT))
            verdict_add(run->verdict, VERDICT_STATE,
                        "maintenance (%s): n%" PRIu32 " gives the cause %s", run->change, i + 1,
                        slow_reason_words[found]);
    }
}

static void verdict_force(struct maintenance *run, uint32_t node)
{
    uint64_t us = UPKEEP_US + rng_below(&run->rng, UINT64_C(4) * SECOND_US);

    node_force_slow(host_node(run->cluster.sim, node), us);
    run->burst_end_us = sim_now_us(run->cluster.sim) + UPKEEP_US;
    pass(run, us);
    run->burst_end_us = sim_now_us(run->cluster.sim) + UPKEEP_US;
    pass(run, UINT64_C(2) * UPKEEP_US);
}

// A sync or a message then takes `us` to twice that.
static void slowness_set(struct maintenance *run, uint32_t node, enum slow_reason reason,
                         uint32_t us)
{
    if (reason == SLOW_BY_DISK)
        host_slow_disk(run->cluster.sim, node, us / FAST_US);
    for (uint32_t i = 0; reason == SLOW_BY_NETWORK && i < sim_nodes(run->cluster.sim); i++)
        net_slow(run->cluster.sim, node, i, us / FAST_US);
}

// No node may be named. A false verdict then has a handover that takes over a second.
static void all_disks_slow_down(struct maintenance *run, uint32_t node)
{
    uint32_t nodes = sim_nodes(run->cluster.sim);

    run->change = "slow disks on all nodes";
    run->excused_until_us = UINT64_MAX;
    for (uint32_t i = 0; i < nodes; i++)
        slowness_set(run, i, SLOW_BY_DISK, 200000);
    for (uint64_t us = 0; us < ONSET_US; us += UPKEEP_US) {
        pass(run, UPKEEP_US);
        verdicts_expect(run, node, SLOW_NOT);
    }
    verdict_force(run, node);
    for (uint32_t i = 0; i < nodes; i++)
        slowness_set(run, i, SLOW_BY_DISK, FAST_US);
    run->excused_until_us = sim_now_us(run->cluster.sim) + SECOND_US;
}

static void slow_down(struct maintenance *run, uint32_t node, enum slow_reason reason)
{
    struct sim *sim = run->cluster.sim;

    run->change = slow_reason_words[reason];
    callers_close(run, UINT64_C(1) << node);
    run->excused_until_us = sim_now_us(sim) + ONSET_US;
    run->latency_us_max = 100000;
    slowness_set(run, node, reason, 150000);
    while (sim_now_us(sim) < run->excused_until_us + UINT64_C(2) * SECOND_US) {
        if (reason == SLOW_BY_CPU)
            host_pause(sim, node);
        pass(run, PAUSE_US);
        host_resume(sim, node);
        pass(run, PAUSE_US);
    }
    // A node that no request waits for has no reason to measure itself.
    verdicts_expect(run, node, node_slow_reason(host_node(sim, node)) ? reason : SLOW_NOT);
    slowness_set(run, node, reason, FAST_US);
    run->latency_us_max = 0;
    run->closed = 0;
}

static void slow_change(struct maintenance *run, uint32_t node)
{
    uint64_t kind = rng_below(&run->rng, UINT64_C(2) * SLOW_REASONS), seconds = 0;

    run->change = "a false verdict";
    if (kind >= SLOW_REASONS) {
        verdict_force(run, node);
        return;
    }
    if (kind == SLOW_NOT)
        all_disks_slow_down(run, node);
    else
        slow_down(run, node, (enum slow_reason)kind);
    while (++seconds < 10 || (node_slow_reason(host_node(run->cluster.sim, node)) && seconds < 400))
        pass(run, SECOND_US);
    verdicts_expect(run, node, SLOW_NOT);
}

static void levels_lower(struct maintenance *run)
{
    struct request request;

    request_init(&request, METHOD_BUCKET_SET);
    request.bucket = slice_of_text("$redis.0");
    request.set = BUCKET_SET_R | BUCKET_SET_W;
    request.bucket_set.properties.r = 1;
    request.bucket_set.properties.w = 1 + (int)rng_below(&run->rng, 2);
    redis_cluster_ask(&run->cluster, 0, &request);
    settle(run);
}

// ---- the world ----------------------------------------------------------------------------------

static void on_message(void *data, uint32_t from, uint32_t to, const struct message *message)
{
    (void)from;
    (void)to;
    if (message->kind == MESSAGE_PROMISE || message->kind == MESSAGE_ACCEPT ||
        message->kind == MESSAGE_RESUME ||
        (message->kind == MESSAGE_SUCCESSION &&
         message->payload.data[0] == (SUCCESSION_ASK | SUCCESSION_STRICT)))
        burst(data);
}

static void on_configure(void *data, struct node_settings *settings)
{
    settings->steps_aside = ((const struct maintenance *)data)->has_slow_nodes;
}

// Links have different delays, so that nodes learn of a change at different times.
static void cluster_make(struct maintenance *run, uint64_t seed)
{
    struct sim_settings settings;

    sim_settings_init(&settings);
    settings.seed = seed;
    settings.nodes = 3 + (uint32_t)rng_below(&run->rng, 4);
    settings.founders = settings.nodes - (settings.nodes > 3 && rng_below(&run->rng, 2));
    for (uint32_t i = 0; i < settings.nodes * settings.nodes; i++)
        run->apart_us[i] = 100U << rng_below(&run->rng, run->has_slow_nodes ? 5 : 7);
    settings.apart_us = run->apart_us;
    settings.memtable_bytes = 8 << 20;
    settings.calls.message = on_message;
    settings.calls.configure_node = on_configure;
    settings.disk_us = settings.delay_us = FAST_US;
    if (run->has_slow_nodes) { // a slow disk would otherwise stall in a checkpoint
        settings.tree_us = FAST_US;
        settings.segment_bytes = 4 << 20;
    }
    redis_cluster_init(&run->cluster, &settings, run->verdict);
    check(sim_init(run->cluster.sim, SHARDS, 3) == 0);
    if (settings.founders < settings.nodes)
        check(host_start(run->cluster.sim, settings.founders) == 0);
    settle(run);
}

static void changes_check(uint64_t seed, uint32_t changes, bool has_slow_nodes,
                          struct verdict *verdict)
{
    struct maintenance *run = memory_new(sizeof *run);

    run->verdict = verdict;
    run->change = "none";
    run->has_slow_nodes = has_slow_nodes;
    rng_init(&run->rng, rng_mix(seed) ^ 0x3a17);
    cluster_make(run, seed);
    if (has_slow_nodes && rng_below(&run->rng, 2))
        levels_lower(run);
    for (uint32_t i = 0; i < KEYS; i++)
        run->keys[i].mix = (uint32_t)rng_below(&run->rng, has_slow_nodes ? MIXES : READ_MIX);
    for (uint32_t i = 0; i < CALLERS; i++) {
        struct caller *caller = &run->callers[i];

        *caller = (struct caller){.run = run, .key = &run->keys[i % KEYS]};
        caller->client = (struct redis_client){.ports = &run->cluster.ports,
                                               .node = i / KEYS % sim_nodes(run->cluster.sim),
                                               .reply = caller_reply,
                                               .data = caller};
        rng_init(&caller->client.rng, rng_u64(&run->rng));
        caller_turn(caller, 0);
    }
    for (uint32_t i = 0; i < changes && !verdict_count(verdict); i++) {
        uint32_t node = (uint32_t)rng_below(&run->rng, sim_nodes(run->cluster.sim));

        if (has_slow_nodes)
            slow_change(run, node);
        else if (sim_nodes(run->cluster.sim) > 3 && rng_below(&run->rng, 2))
            plan_commit(run, node);
        else
            restart(run, node);
        settle(run);
    }
    callers_close(run, UINT64_MAX);
    probes_check(&run->cluster, &run->rng, verdict);
    redis_cluster_done(&run->cluster);
    for (uint32_t i = 0; i < CALLERS; i++)
        redis_client_done(&run->callers[i].client);
    for (uint32_t i = 0; i < KEYS; i++)
        clock_done(&run->keys[i].totals);
    free(run);
}

void maintenance_check(uint64_t seed, uint32_t changes, struct verdict *verdict)
{
    changes_check(seed, changes, false, verdict);
}

void slow_nodes_check(uint64_t seed, uint32_t changes, struct verdict *verdict)
{
    changes_check(seed, changes, true, verdict);
}
