// SPDX-License-Identifier: Apache-2.0
// The clients take turns, so each command has exactly one right reply.
#include "sim/faults/redis/outage.h"

#include "base/check.h"
#include "node/core/shard/first.h"
#include "node/store/engine.h"
#include "sim/cluster/world/host.h"
#include "sim/cluster/world/net.h"
#include "sim/faults/redis/client.h"
#include "sim/faults/redis/cluster.h"

#include <inttypes.h>
#include <stdlib.h>

enum { SHARDS = 2, NODES_MAX = 5, SECOND_US = 1000000, PATIENCE_US = 60 * SECOND_US };
enum {
    KEYS = 48,
    QUEUES = 4,
    QUEUE_MEMBERS = 160, // added during the outage
    DIFF_RECORDS = 64,
    ROUNDS_MAX = 2000
};

enum absence { ABSENCE_STOP, ABSENCE_CRASH, ABSENCE_PAUSE, ABSENCE_CUT, ABSENCES };
static const char *const absence_names[] = {"stop", "crash", "pause", "lost link"};

// What happens to a key before the outage, during it, after it, and when the node has caught up.
// Each step is `command=the start of its reply`, and `@` stands for the key.
enum stage { STAGE_BEFORE, STAGE_AWAY, STAGE_BACK, STAGE_FINAL, STAGES };
static const char *const histories[][STAGES][2] = {
    {{"HSET @ old 1=:1", "EXPIRE @ 9000=:1"}, {"DEL @=:1"}, {"HSET @ new 1=:1"}, {"TTL @=:-1"}},
    {{0},
     {"EVAL return(redis.call('hset',KEYS[1],'old',1)+redis.call('expire',KEYS[1],9000)) 1 @=:2"},
     {"HSET @ new 1=:1"},
     {"HDEL @ old=:1", "TTL @=:8"}},
    {{0}, {"HSET @ old 1=:1"}, {"SET @ text=+OK"}, {"HGET @ old=-WRONGTYPE", "TYPE @=+string"}},
    {{"SET @ text=+OK"}, {"DEL @=:1"}, {"HSET @ a 1 b 2=:2"}, {"HLEN @=:2"}},
    {{0}, {"SET @ text=+OK"}, {"SREM @ a=-WRONGTYPE"}, {"GET @=$4"}},
    {{0}, {"SADD @ a b=:2"}, {"GET @=-WRONGTYPE", "SADD @ a b c=:1"}, {"SCARD @=:3"}},
    {{"SADD @ a b c d e f g h i j k l=:12"}, {"DEL @=:1"}, {"INCR @=:1"}, {"TYPE @=+string"}},
    {{"SADD @ a=:1"}, {"DEL @=:1"}, {"HGET @ a=nil"}, {"EXISTS @=:0"}}};

enum { HISTORIES = sizeof histories / sizeof *histories };

struct outage {
    struct redis_cluster cluster; // first, because it is the data of the world's calls
    struct rng rng;
    struct verdict *verdict;
    struct redis_client clients[NODES_MAX];
    uint32_t apart_us[NODES_MAX * NODES_MAX];
    uint32_t node; // that has the outage; it leads shard 0
    enum absence absence;
    bool is_strict;
    struct buffer step, reply;
};

static void pass(struct outage *run, uint64_t us)
{
    sim_run(run->cluster.sim, sim_now_us(run->cluster.sim) + us);
}

// ---- clients ------------------------------------------------------------------------------------

static void reply_keep(void *data, uint32_t at, const struct redis_reply *reply)
{
    (void)at;
    buffer_add_slice(data, reply->type == TYPE_NULL ? slice_of_text("nil") : reply->raw);
}

// Runs the step in run->step through any node but the one with the outage, and clears it.
static void step_run(struct outage *run)
{
    struct sim *sim = run->cluster.sim;
    uint64_t via = (run->node + 1 + rng_below(&run->rng, sim_nodes(sim) - 1)) % sim_nodes(sim);
    struct redis_client *client = &run->clients[via];
    const char *step, *equals;

    buffer_add_u8(&run->step, 0);
    step = (const char *)run->step.data;
    equals = strchr(step, '=');
    run->step.size = run->reply.size = 0;
    if (verdict_count(run->verdict))
        return;
    (void)redis_client_add(client, slice_of(step, (size_t)(equals - step)));
    redis_client_send(client, PATIENCE_US);
    while (client->count)
        (void)sim_step(sim, UINT64_MAX);
    buffer_add_u8(&run->reply, 0);
    if (redis_text_begins(buffer_slice(&run->reply), equals + 1) && !client->link->lacked_leader &&
        !client->link->met_lag)
        return;
    verdict_add(run->verdict, VERDICT_REDIS, "%s of n%" PRIu32 "%s: at %" PRIu64 " us, %s %s %s",
                absence_names[run->absence], run->node + 1, run->is_strict ? " (strict)" : "",
                sim_now_us(sim), step,
                client->link && (client->link->lacked_leader || client->link->met_lag)
                    ? "is declined, and gets"
                    : "gets",
                (const char *)run->reply.data);
}

static void key_advance(struct outage *run, uint32_t key, enum stage stage)
{
    const char *const *steps = histories[key % HISTORIES][stage];

    for (uint32_t i = 0; i < 2 && steps[i]; i++) {
        const char *name = strchr(steps[i], '@');

        buffer_add_format(&run->step, "%.*sk%" PRIu32 "%s", (int)(name - steps[i]), steps[i], key,
                          name + 1);
        step_run(run);
    }
}

static void keys_advance(struct outage *run, enum stage stage)
{
    for (uint32_t key = 0; key < KEYS; key++)
        key_advance(run, key, stage);
}

// A member's name is its score, and has five digits.
static void queue_push(struct outage *run, uint32_t queue, uint32_t first, uint32_t count)
{
    buffer_add_format(&run->step, "ZADD q%" PRIu32, queue);
    for (uint32_t member = first; member < first + count; member++)
        buffer_add_format(&run->step, " %" PRIu32 " %05" PRIu32, member, member);
    buffer_add_format(&run->step, "=:%" PRIu32 "\r", count);
    step_run(run);
}

static void load_round(struct outage *run, uint32_t round)
{
    uint32_t queue = round % QUEUES, turn = round / QUEUES;

    buffer_add_format(&run->step, "ZPOPMIN q%" PRIu32 "=*2\r\n$5\r\n%05" PRIu32, queue, turn);
    step_run(run);
    queue_push(run, queue, QUEUE_MEMBERS + turn, 1);
    buffer_add_format(&run->step, "ZRANK q%" PRIu32 " %05" PRIu32 "=:%d\r", queue,
                      QUEUE_MEMBERS + turn, QUEUE_MEMBERS - 1);
    step_run(run);
    buffer_add_format(&run->step, "INCR {q%" PRIu32 "}n=:%" PRIu32 "\r", queue, turn + 1);
    step_run(run);
}

// ---- the outage ---------------------------------------------------------------------------------

static void absence_set(struct outage *run, bool is_away)
{
    struct sim *sim = run->cluster.sim;

    if (run->absence == ABSENCE_CUT) {
        for (uint32_t other = 0; other < sim_nodes(sim); other++) {
            net_cut(sim, run->node, other, is_away);
            net_cut(sim, other, run->node, is_away);
        }
    } else if (run->absence == ABSENCE_PAUSE) {
        (is_away ? host_pause : host_resume)(sim, run->node);
    } else if (!is_away) {
        check(host_start(sim, run->node) == 0);
    } else if (run->absence == ABSENCE_STOP) {
        host_terminate(sim, run->node);
    } else {
        host_stop(sim, run->node, HOST_KILLED);
    }
}

// Whether all nodes take the node for the leader again, and it has the writes of this clock.
static bool has_recovered(const struct outage *run, const struct clock *missed)
{
    const struct sim *sim = run->cluster.sim;

    for (uint32_t i = 0; i < sim_nodes(sim); i++) {
        if (leader_among(host_node(sim, i), 0, UINT32_MAX) != host_member(sim, run->node)->id)
            return false;
    }
    return clock_covers(store_clock(host_store(sim, run->node), 0), missed);
}

// Half of the runs use all keys in the first moments, before the node can know its backlog.
static void return_under_load(struct outage *run)
{
    struct sim *sim = run->cluster.sim;
    bool is_hasty = rng_below(&run->rng, 2);
    struct clock missed = {0};

    for (uint32_t i = 0; i < sim_nodes(sim); i++) {
        if (i != run->node)
            clock_join(&missed, store_clock(host_store(sim, i), 0));
    }
    absence_set(run, false);
    for (uint32_t round = 0; round < KEYS || !has_recovered(run, &missed); round++) {
        if (round == ROUNDS_MAX)
            verdict_add(run->verdict, VERDICT_STATE, "n%" PRIu32 " never leads again after a %s",
                        run->node + 1, absence_names[run->absence]);
        if (verdict_count(run->verdict))
            break;
        if (round < KEYS)
            key_advance(run, round, STAGE_BACK);
        load_round(run, round);
        pass(run, rng_below(&run->rng, is_hasty && round < KEYS ? SECOND_US / 30 : SECOND_US));
    }
    clock_done(&missed);
}

static void limits_shrink(void *data, struct node_settings *settings)
{
    (void)data;
    settings->repair_page_items = 8;
    settings->loaded_records_max = 2 * DIFF_RECORDS;
}

static void index_enable(void *data, struct store_settings *settings)
{
    (void)data;
    settings->indexed = true;
}

static void cluster_make(struct outage *run, uint64_t seed)
{
    struct sim_settings settings;
    struct request request;

    sim_settings_init(&settings);
    settings.seed = seed;
    settings.nodes = 3 + (uint32_t)rng_below(&run->rng, NODES_MAX - 2);
    for (uint32_t i = 0; i < settings.nodes * settings.nodes; i++)
        run->apart_us[i] = 100U << rng_below(&run->rng, 6);
    settings.apart_us = run->apart_us;
    settings.memtable_bytes = 8 << 20;
    settings.dot_log_bytes = rng_below(&run->rng, 4) ? 1 << 20 : 4 << 10;
    settings.repair_keys_per_s = 20U << rng_below(&run->rng, 3);
    settings.diff_records = DIFF_RECORDS;
    settings.calls.configure_node = limits_shrink;
    settings.calls.configure_store = index_enable;
    settings.feed_bytes = 1 << 20;
    redis_cluster_init(&run->cluster, &settings, run->verdict);
    check(sim_init(run->cluster.sim, SHARDS, 3) == 0);
    pass(run, UINT64_C(3) * SECOND_US);
    request_init(&request, METHOD_BUCKET_SET);
    request.bucket = slice_of_text("$redis.0");
    request.set = BUCKET_SET_STRICT;
    request.bucket_set.properties.strict = run->is_strict;
    redis_cluster_ask(&run->cluster, 0, &request);
    pass(run, SECOND_US);
    while (!leader_is_self(host_node(run->cluster.sim, run->node), 0))
        run->node += 1;
}

void outage_check(uint64_t seed, struct verdict *verdict)
{
    struct outage *run = memory_new(sizeof *run);

    run->verdict = verdict;
    rng_init(&run->rng, rng_mix(seed) ^ 0x07a6);
    run->absence = (enum absence)rng_below(&run->rng, ABSENCES);
    run->is_strict = rng_below(&run->rng, 2);
    cluster_make(run, seed);
    for (uint32_t i = 0; i < NODES_MAX; i++) {
        run->clients[i] = (struct redis_client){
            .ports = &run->cluster.ports, .node = i, .reply = reply_keep, .data = &run->reply};
        rng_init(&run->clients[i].rng, rng_u64(&run->rng));
    }
    keys_advance(run, STAGE_BEFORE);
    pass(run, SECOND_US);
    absence_set(run, true);
    pass(run, UINT64_C(20) * SECOND_US); // requests may fail until the others have noticed a fault
    for (uint32_t queue = 0; queue < QUEUES; queue++)
        queue_push(run, queue, 0, QUEUE_MEMBERS);
    keys_advance(run, STAGE_AWAY);
    return_under_load(run);
    keys_advance(run, STAGE_FINAL);
    redis_cluster_done(&run->cluster);
    for (uint32_t i = 0; i < NODES_MAX; i++)
        redis_client_done(&run->clients[i]);
    buffer_done(&run->step);
    buffer_done(&run->reply);
    free(run);
}
