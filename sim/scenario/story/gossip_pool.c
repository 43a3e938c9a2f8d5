// SPDX-License-Identifier: Apache-2.0
#include "sim/scenario/story/gossip_pool.h"

#include "base/check.h"
#include "base/json.h"
#include "gossip/message.h"
#include "gossip/packet.h"
#include "sim/cluster/swarm/swarm.h"

#include <stdlib.h>
#include <xxhash.h>

enum { FOUNDING_MS = 5000 };

struct gossip_pool {
    struct swarm swarm; // first, so that its callbacks can find the pool
    uint32_t nodes;
    bool cut[RECORDING_NODES_MAX][RECORDING_NODES_MAX];
    struct recording *recording;
    struct buffer log; // changes of views that have not been printed yet
    bool has_notice;   // in the current step
    uint32_t awaited;  // the node and the goal of gossip_pool_until
    enum gossip_pool_goal goal;
};

static bool has_started(const struct gossip_pool *pool, size_t node)
{
    return node < pool->swarm.count && pool->swarm.nodes[node].node_id;
}

static bool is_running(const struct gossip_pool *pool, size_t node)
{
    return has_started(pool, node) && pool->swarm.nodes[node].swim;
}

static const char *view_of(const struct gossip_pool *pool, size_t seer, size_t seen)
{
    const struct swim_member *member = swarm_find(pool->swarm.nodes[seer].swim, seen + 1);

    return member ? member_state_text(member->state) : "unknown";
}

static const char *state_of(const struct gossip_pool *pool, size_t node)
{
    if (!is_running(pool, node))
        return has_started(pool, node) ? "down" : "spare";
    return pool->swarm.nodes[node].stopped ? "paused" : "up";
}

// ---- recording

static void node_add(struct gossip_pool *pool, uint32_t node)
{
    struct buffer *out = recording_node_begin(pool->recording, node);

    json_text(out, "state", state_of(pool, node));
    json_open(out, "cut", '[');
    for (uint32_t to = 0; to < pool->nodes; to++) {
        if (!pool->cut[node][to])
            continue;
        json_comma(out);
        buffer_add_format(out, "%u", to + 1);
    }
    json_close(out, ']');
    if (is_running(pool, node)) {
        json_open(out, "sees", '[');
        for (uint32_t other = 0; other < pool->nodes; other++)
            json_string(out, NULL, slice_of_text(view_of(pool, node, other)));
        json_close(out, ']');
        json_number(out, "incarnation",
                    swarm_find(pool->swarm.nodes[node].swim, node + 1)->incarnation);
    }
    recording_node_end(pool->recording, node);
}

void gossip_pool_flush(struct gossip_pool *pool)
{
    if (!pool->recording)
        return;
    for (uint32_t node = 0; node < pool->nodes; node++)
        node_add(pool, node);
    recording_frame(pool->recording, pool->swarm.now_ms * 1000);
}

static void stepped(struct swarm *swarm)
{
    struct gossip_pool *pool = (struct gossip_pool *)swarm;

    // Views change only with a notice.
    if (pool->has_notice)
        gossip_pool_flush(pool);
    else
        recording_frame(pool->recording, swarm->now_ms * 1000);
    pool->has_notice = false;
}

// Returns the kind of a packet, and appends the member that it probes or the rumours in it.
static const char *packet_describe(const struct swarm_packet *packet, struct arena *arena,
                                   struct buffer *detail)
{
    static const char *const probes[] = {[MESSAGE_PING] = "ping",
                                         [MESSAGE_INDIRECT_PING] = "ping_request",
                                         [MESSAGE_ACK] = "ack",
                                         [MESSAGE_NACK] = "nack"};
    static const char *const rumours[] = {
        [MESSAGE_SUSPECT] = "suspect", [MESSAGE_ALIVE] = "alive", [MESSAGE_DEAD] = "dead"};
    const char *kind = packet->is_stream ? "exchange" : "rumour";
    struct packet opened;
    struct message message;

    (void)packet_open(packet->bytes, arena, &opened);
    for (size_t i = 0; i < opened.count; i++) {
        size_t type = message_decode(opened.parts[i], &message) ? SIZE_MAX : message.type;

        if (type < sizeof probes / sizeof *probes && probes[type])
            kind = packet->is_stream && type == MESSAGE_PING ? "tcp_ping" : probes[type];
        if (type == MESSAGE_INDIRECT_PING)
            buffer_add_format(detail, "%sprobe n%u", detail->size ? ", " : "",
                              (unsigned)member_read_name(message.node));
        else if (type < sizeof rumours / sizeof *rumours && rumours[type])
            buffer_add_format(detail, "%sn%u is %s", detail->size ? ", " : "",
                              (unsigned)member_read_name(message.node), rumours[type]);
    }
    return kind;
}

static void packet_seen(struct swarm *swarm, const struct swarm_packet *packet)
{
    struct gossip_pool *pool = (struct gossip_pool *)swarm;
    struct buffer detail = {0};
    struct recorded_message message = {.has_arrived = packet->has_arrived,
                                       .from = (uint32_t)packet->from + 1,
                                       .to = (uint32_t)packet->to + 1,
                                       .id = XXH3_64bits(packet->bytes.data, packet->bytes.size)};

    check(packet->to < pool->nodes);
    message.kind = packet_describe(packet, &pool->recording->arena, &detail);
    message.is_blocked = pool->cut[packet->from][packet->to] || !is_running(pool, packet->to);
    // Datagrams are not queued, so a blocked one must not be paired with a later, equal one.
    message.id += message.is_blocked;
    message.detail = buffer_slice(&detail);
    recording_message(pool->recording, &message);
    buffer_done(&detail);
}

// ---- the pool

static bool reaches(const struct swarm *swarm, size_t from, size_t to)
{
    return !((const struct gossip_pool *)swarm)->cut[from][to];
}

static void noticed(struct swarm *swarm, size_t index, const struct swim_action *action)
{
    static const char *const verbs[SWIM_REFUTED + 1] = {[SWIM_JOINED] = "alive",
                                                        [SWIM_ALIVE] = "alive",
                                                        [SWIM_SUSPECT] = "suspect",
                                                        [SWIM_DEAD] = "dead"};
    struct gossip_pool *pool = (struct gossip_pool *)swarm;
    struct buffer *log = &pool->log;

    pool->has_notice = true;
    if (action->notice == SWIM_REFUTED)
        buffer_add_format(log, "n%zu refutes a rumour about itself\n", index + 1);
    else if (verbs[action->notice])
        buffer_add_format(log, "n%zu marks n%u as %s\n", index + 1,
                          (unsigned)action->member->node_id, verbs[action->notice]);
}

struct gossip_pool *gossip_pool_new(const struct gossip_pool_setup *setup)
{
    struct gossip_pool *pool = memory_new(sizeof *pool);

    check(setup->founders >= 1 && setup->founders <= setup->nodes);
    check(setup->nodes <= RECORDING_NODES_MAX);
    swarm_init(&pool->swarm, setup->seed);
    pool->swarm.reaches = reaches;
    pool->nodes = setup->nodes;
    for (uint32_t node = 0; node < setup->founders; node++)
        gossip_pool_start(pool, node);
    swarm_run(&pool->swarm, FOUNDING_MS);
    check(swarm_agrees(&pool->swarm));
    pool->swarm.noticed = noticed;
    pool->recording = setup->recording;
    if (pool->recording) {
        pool->recording->start_us = pool->swarm.now_ms * 1000;
        pool->swarm.packet = packet_seen;
        pool->swarm.stepped = stepped;
    }
    return pool;
}

void gossip_pool_free(struct gossip_pool *pool)
{
    if (!pool)
        return;
    swarm_done(&pool->swarm);
    buffer_done(&pool->log);
    free(pool);
}

uint32_t gossip_pool_nodes(const struct gossip_pool *pool)
{
    return pool->nodes;
}

void gossip_pool_start(struct gossip_pool *pool, uint32_t node)
{
    if (is_running(pool, node))
        return;
    swarm_start(&pool->swarm, node);
    for (uint32_t other = 0; other < pool->nodes; other++) {
        if (other != node && is_running(pool, other))
            swarm_join(&pool->swarm, node, other);
    }
}

void gossip_pool_stop(struct gossip_pool *pool, uint32_t node)
{
    if (!is_running(pool, node))
        return;
    pool->swarm.nodes[node].stopped = false;
    swarm_kill(&pool->swarm, node);
}

void gossip_pool_pause(struct gossip_pool *pool, uint32_t node, bool paused)
{
    if (is_running(pool, node))
        pool->swarm.nodes[node].stopped = paused;
}

void gossip_pool_cut(struct gossip_pool *pool, uint32_t from, uint32_t to, bool cut)
{
    pool->cut[from][to] = cut && from != to;
}

// ---- time

static bool run(struct gossip_pool *pool, uint64_t ms, bool (*holds)(const struct swarm *swarm),
                struct buffer *out)
{
    bool held;

    gossip_pool_flush(pool);
    held = swarm_run_until(&pool->swarm, ms, holds);
    buffer_add_slice(out, buffer_slice(&pool->log));
    pool->log.size = 0;
    return held;
}

void gossip_pool_pass(struct gossip_pool *pool, uint64_t ms, struct buffer *out)
{
    run(pool, ms, NULL, out);
}

static bool has_reached_goal(const struct swarm *swarm)
{
    const struct gossip_pool *pool = (const struct gossip_pool *)swarm;
    bool any_suspects = false, all_agree = true;

    for (uint32_t node = 0; node < pool->nodes; node++) {
        const char *view;

        if (node == pool->awaited || !is_running(pool, node) || swarm->nodes[node].stopped)
            continue;
        view = view_of(pool, node, pool->awaited);
        any_suspects |= strcmp(view, "suspect") == 0;
        all_agree &= strcmp(view, pool->goal == POOL_DEAD ? "dead" : "alive") == 0;
    }
    return pool->goal == POOL_SUSPECT ? any_suspects : all_agree;
}

bool gossip_pool_until(struct gossip_pool *pool, uint32_t node, enum gossip_pool_goal goal,
                       uint64_t ms, struct buffer *out)
{
    pool->awaited = node;
    pool->goal = goal;
    return run(pool, ms, has_reached_goal, out);
}

void gossip_pool_show(const struct gossip_pool *pool, struct buffer *out)
{
    for (uint32_t node = 0; node < pool->nodes; node++) {
        if (!has_started(pool, node))
            continue;
        buffer_add_format(out, "n%u %s", node + 1, is_running(pool, node) ? "sees" : "is down");
        for (uint32_t other = 0; other < pool->nodes && is_running(pool, node); other++) {
            if (has_started(pool, other))
                buffer_add_format(out, " n%u=%s", other + 1, view_of(pool, node, other));
        }
        buffer_add_u8(out, '\n');
    }
}
