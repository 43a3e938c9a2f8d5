// SPDX-License-Identifier: Apache-2.0
// A window shrinks while its flow keeps a standing queue, which shows as in CoDel (Nichols and
// Jacobson, "Controlling Queue Delay", 2012): even the fastest request of a round is much slower
// than the fastest that the flow has had. Requests that wait for a distant region, a lock or a
// silent peer do not raise that minimum, so they do not throttle their flow.
//
// A batch looks like a queue too, but its requests share system calls and log writes, and cost
// several times as much without it. A flow therefore keeps one batch, as long as that is fast. A
// flow with only a few batches in flight keeps them all: holding some back would save the light
// flow little time, and would add half as many log writes again.
//
// The fastest request may itself have met a queue that other nodes keep up. So, as in BBR, all
// flows drain for one round every DRAIN_MS, at the same cluster time.
#include "node/core/runtime/share.h"

#include "node/core/runtime/operation.h"
#include "node/core/runtime/park.h"

#include <stdlib.h>

enum {
    // Flow 0 means none. Clients that find no free flow share one of the last, by their bucket.
    FLOWS = 64,
    FLOWS_OWN = 47,
    PROBES = 6,
    // A request costs one unit, and one more for each COST_BYTES of its value.
    COST_BYTES = 2048,
    COST_MAX = 255,
    WINDOW_MIN = 10,
    LIGHT_RATIO = 4,      // the heaviest flow asks this many times more than a light one
    LIGHT_REQUESTS = 16,  // a flow with fewer in flight is always light
    HEAVY_DEMAND = 256,   // without a flow that asks for so much, no request is delayed
    BUSY_REQUESTS = 4096, // between upkeeps; they need no memory if they are answered at once
    QUEUE_US = 500,       // of delay that is never a standing queue
    BATCH_COST = 128,
    SHALLOW_COST = 3 * BATCH_COST, // in flight, up to which a flow counts as one batch
    BATCH_US = 20000,              // the mean latency up to which a batch is fast
    DRAIN_MS = 2048,
    CONTENDED_US = 1000000, // how long heavy flows yield after a request of a light one
    REMEMBER_US = 5000000   // how long the node counts as busy
};

// The latencies of a flow's reads, or of its writes, without the time in the flow's queue.
struct minimum {
    uint64_t base_us;  // the lowest; 0: unknown
    uint64_t round_us; // the lowest in this round
    uint32_t cost;     // of the requests measured in this round
};

struct flow {
    uint64_t id, bucket; // hashes
    uint64_t demand;     // the cost of recent requests; it decays at each upkeep
    uint64_t decayed;    // `demand` after the last upkeep
    uint32_t count;      // requests in flight, whether in progress or waiting
    uint32_t running;    // the cost of those in progress
    uint32_t window;
    uint64_t round_began_us;
    uint64_t round_total_us; // the latencies measured in this round, each times its cost
    uint64_t period;         // of cluster time, in which the flow last drained
    bool is_draining;
    struct minimum minima[2];
    bool has_shrunk; // until then, the window grows fast
    bool has_moved;  // a request has ended since the last upkeep, or the queue is new
    struct wait_queue waiting;
};

struct shares {
    struct flow flows[FLOWS];
    const struct flow *heaviest; // by demand
    struct flow *recent;
    uint64_t busy_until_us, contended_until_us;
    uint64_t light_bucket; // the hash of the bucket of the last light request
    uint64_t requests;     // that the node had counted at the last upkeep

    uint32_t forwarded[FLOWS]; // requests of peers in flight, by forwarded_slot
    uint32_t forwarded_total;
};

static struct flow *flow_of(const struct node *node, const struct origin *origin)
{
    return &node->shares->flows[origin->flow];
}

bool node_is_contended(const struct node *node)
{
    return node->now_us < node->shares->contended_until_us && !node->draining;
}

static uint32_t window_of(const struct flow *flow)
{
    return flow->is_draining ? WINDOW_MIN : flow->window;
}

static void flow_notify(struct node *node, const struct flow *flow)
{
    if (flow->waiting.first)
        node->ready_flows |= UINT64_C(1) << (flow - node->shares->flows);
}

// ---- flows --------------------------------------------------------------------------------------

// Every request of a busy node needs this, and hash_64 costs twice as much for a short name.
static inline uint64_t name_hash(struct slice name)
{
    const uint64_t odd = UINT64_C(0x9e3779b97f4a7c15);
    uint64_t hash = name.size * odd;
    size_t at = 0;

    for (; at + sizeof(uint32_t) <= name.size; at += sizeof(uint32_t))
        hash = (hash ^ bytes_u32(name.data + at)) * odd;
    for (; at < name.size; at++)
        hash = (hash ^ name.data[at]) * odd;
    return hash;
}

static struct flow *flow_take(struct shares *shares, uint64_t id, uint64_t bucket)
{
    struct flow *idle = NULL;

    for (uint64_t probe = 0; probe < PROBES; probe++) {
        struct flow *flow = &shares->flows[1 + (id + probe) % FLOWS_OWN];

        if (flow->id == id)
            return flow;
        if (!flow->count && (!idle || flow->demand < idle->demand))
            idle = flow;
    }
    if (!idle)
        return &shares->flows[1 + FLOWS_OWN + bucket % (FLOWS - 1 - FLOWS_OWN)];
    *idle = (struct flow){.id = id, .window = WINDOW_MIN};
    return idle;
}

static uint8_t cost_of(const struct request *request)
{
    const struct write_params *write = request_write(request);
    size_t cost = 1 + (write->value.size + write->others.size) / COST_BYTES;

    return cost < COST_MAX ? (uint8_t)cost : COST_MAX;
}

static void busy_note(struct node *node)
{
    node->tracks_flows = true;
    node->shares->busy_until_us = node->now_us + REMEMBER_US;
}

static void contention_note(struct node *node, struct slice bucket)
{
    if (node->shares->heaviest->demand < HEAVY_DEMAND || bucket_is_internal(bucket))
        return;
    node->shares->contended_until_us = node->now_us + CONTENDED_US;
    node->shares->light_bucket = name_hash(bucket);
}

// A flow that follows another heavy one looks light at first, and must not yield to itself.
static void heaviest_set(struct shares *shares, const struct flow *flow)
{
    if (flow->bucket == shares->light_bucket && flow->bucket != shares->heaviest->bucket)
        shares->contended_until_us = 0;
    shares->heaviest = flow;
}

// A node with small limits can be overloaded before it counts as busy.
static bool always_tracks(const struct node *node)
{
    return node->settings.operations_max <= SHARE_RESERVE;
}

void share_assign(struct node *node, const struct event *event, const struct request *request,
                  struct origin *origin)
{
    struct shares *shares = node->shares;
    uint64_t bucket = name_hash(request->bucket);
    uint64_t id = bucket + (event->requester ? event->requester->id : 0) +
                  (event->who.user.size ? 3 * name_hash(event->who.user) : 0);
    struct flow *flow = shares->recent->id == id ? shares->recent : flow_take(shares, id, bucket);
    uint8_t cost = cost_of(request);

    if (node->memory >= SHARE_BUSY_BYTES)
        busy_note(node);
    shares->recent = flow;
    flow->bucket = bucket;
    flow->demand += cost;
    if (flow->demand > shares->heaviest->demand)
        heaviest_set(shares, flow);
    if (flow->demand * LIGHT_RATIO < shares->heaviest->demand)
        contention_note(node, request->bucket);
    else if (node->now_us >= shares->contended_until_us && flow->demand >= HEAVY_DEMAND &&
             !flow->waiting.first && !always_tracks(node))
        return; // a heavy flow that disturbs no other need not be counted
    origin->flow = (uint8_t)(flow - shares->flows);
    origin->cost = cost;
}

static uint8_t forwarded_slot(struct slice bucket)
{
    return (uint8_t)(1 + name_hash(bucket) % (FLOWS - 1));
}

void share_assign_forwarded(const struct request *request, struct origin *origin)
{
    origin->flow = forwarded_slot(request->bucket);
}

void share_repeat(struct node *node, const struct request *request, uint32_t count)
{
    struct flow *flow = node->shares->recent;

    flow->demand += count * cost_of(request);
    if (flow->demand > node->shares->heaviest->demand)
        heaviest_set(node->shares, flow);
}

void share_withdraw(struct node *node, const struct origin *origin)
{
    node->shares->flows[origin->flow].demand -= origin->cost;
}

void share_note_remote(struct node *node, struct slice bucket)
{
    if (name_hash(bucket) != node->shares->heaviest->bucket)
        contention_note(node, bucket);
}

void share_count(struct node *node, const struct origin *origin, int change)
{
    struct flow *flow = flow_of(node, origin);

    if (origin->kind == ORIGIN_PEER) {
        node->shares->forwarded[origin->flow] += (uint32_t)change;
        node->shares->forwarded_total += (uint32_t)change;
        return;
    }
    flow->count += (uint32_t)change;
    flow->running += (uint32_t)(change * origin->cost);
    if (change < 0 && origin->cost && flow->waiting.first) {
        flow->has_moved = true;
        flow_notify(node, flow);
    }
}

// Peers can overload a node that has no clients. `count` is of the flow's local requests in flight.
static bool is_light_beside_peers(const struct node *node, struct slice bucket, uint32_t count)
{
    uint32_t forwarded = node->shares->forwarded[forwarded_slot(bucket)];

    count += forwarded;
    return count < LIGHT_REQUESTS && count < node->settings.operations_max &&
           count < node->shares->forwarded_total - forwarded;
}

// A peer does not name its client, so its request counts with all flows of its bucket.
bool share_is_light(const struct node *node, const struct origin *origin,
                    const struct request *request)
{
    const struct flow *heaviest = node->shares->heaviest; // is taken to have the uncounted requests
    bool has_flow = origin->flow && origin->kind != ORIGIN_PEER;
    uint32_t count = has_flow ? flow_of(node, origin)->count : 0, most = 0,
             uncounted = node->client_ops;
    uint64_t bucket = has_flow ? 0 : name_hash(request->bucket);

    if (!has_flow && (origin->kind != ORIGIN_PEER || !method_has_key(request->method)))
        return false;
    for (const struct flow *flow = node->shares->flows; flow < node->shares->flows + FLOWS;
         flow++) {
        if (!has_flow && flow->bucket == bucket)
            count += flow->count;
        most = flow->count > most ? flow->count : most;
        uncounted -= flow->count;
    }
    if (!always_tracks(node) &&
        (has_flow ? flow_of(node, origin) == heaviest : bucket == heaviest->bucket))
        count += uncounted;
    if (is_light_beside_peers(node, request->bucket, count))
        return true;
    return count < node->client_ops && count < node->settings.operations_max &&
           (count < LIGHT_REQUESTS || count * LIGHT_RATIO < most + uncounted);
}

// ---- windows ------------------------------------------------------------------------------------

// The window at which the round's latency would have been acceptable. A kind of request that is
// rare in the round says too little.
static uint32_t window_fit(const struct flow *flow, const struct minimum *minimum)
{
    uint64_t target_us = minimum->base_us + minimum->base_us / 2 + QUEUE_US;

    if (minimum->cost < window_of(flow) / 4 || minimum->round_us <= target_us)
        return flow->window;
    return (uint32_t)(flow->window * target_us / minimum->round_us * 7 / 8);
}

// The part of a batch that the flow completes within BATCH_US at the round's throughput. The
// slower the disks or links, the less it needs, because their latency fills batches by itself.
static uint32_t window_least(const struct flow *flow, uint32_t batch)
{
    uint64_t mean_us = flow->round_total_us / (flow->minima[0].cost + flow->minima[1].cost);
    uint64_t slow_us = 5 * flow->minima[flow->minima[1].cost > 0].base_us;
    uint64_t window = slow_us < BATCH_US ? flow->window * (BATCH_US - slow_us) / mean_us : 0;

    if (window < WINDOW_MIN)
        return WINDOW_MIN;
    return window < batch ? (uint32_t)window : batch;
}

// `cost` is that of one request, and stands for all of the flow's requests in flight.
static void window_adapt(struct flow *flow, uint64_t cost)
{
    uint32_t batch = flow->count * cost <= SHALLOW_COST ? SHALLOW_COST : BATCH_COST;
    uint32_t window = flow->window, least = window_least(flow, batch);

    for (struct minimum *minimum = flow->minima; minimum < flow->minima + 2; minimum++) {
        uint32_t fit = window_fit(flow, minimum);

        // At the smallest window, the cause is elsewhere: a replica may be further away now.
        if (fit < flow->window && flow->window == WINDOW_MIN)
            minimum->base_us += minimum->base_us / 16 + 1;
        window = fit < window ? fit : window;
    }
    if (window < flow->window)
        flow->has_shrunk = true;
    else if (flow->waiting.first)
        window += flow->has_shrunk ? window / 8 : window / 2;
    flow->window = window > least ? window : least;
}

static void round_begin(const struct node *node, struct flow *flow, bool is_draining)
{
    flow->minima[0].cost = flow->minima[1].cost = 0;
    flow->round_total_us = 0;
    flow->round_began_us = node->now_us;
    flow->is_draining = is_draining;
    flow->period = node->wall_ms / DRAIN_MS;
}

void share_measure(struct node *node, const struct origin *origin, enum method method)
{
    struct flow *flow = flow_of(node, origin);
    uint64_t began_us = origin->since_us + origin->delayed_us, took_us = node->now_us - began_us;
    struct minimum *minimum;

    if (!node_is_contended(node) || !took_us)
        return;
    if (flow->period != node->wall_ms / DRAIN_MS)
        round_begin(node, flow, true);
    if (began_us < flow->round_began_us)
        return;
    minimum = &flow->minima[method_writes(method)];
    if (!minimum->base_us || took_us < minimum->base_us)
        minimum->base_us = took_us;
    if (!minimum->cost || took_us < minimum->round_us)
        minimum->round_us = took_us;
    minimum->cost += origin->cost;
    flow->round_total_us += took_us * origin->cost;
    if (flow->minima[0].cost + flow->minima[1].cost < window_of(flow))
        return;
    if (!flow->is_draining)
        window_adapt(flow, origin->cost);
    round_begin(node, flow, false);
}

// ---- waiting ------------------------------------------------------------------------------------

static bool has_lock_id(const struct op *op, uint64_t id)
{
    return op && id && ((const struct parked *)op)->request.lock.id == id;
}

static bool window_is_full(const struct node *node, const struct flow *flow)
{
    return node_is_contended(node) && flow->running >= window_of(flow);
}

// A command that may hold a lock never waits. Its first requests wait and start together, because
// the last of them may release the lock.
static bool must_wait(const struct flow *flow, const struct request *request)
{
    if (request->lock.id && request->is_follow_up)
        return has_lock_id(queue_last(&flow->waiting), request->lock.id);
    return !request->is_continued && !bucket_is_internal(request->bucket);
}

struct wait_queue *share_queue(struct node *node, const struct origin *origin,
                               const struct request *request)
{
    struct flow *flow = flow_of(node, origin);

    if ((!flow->waiting.first && !window_is_full(node, flow)) || !must_wait(flow, request))
        return NULL;
    flow->has_moved |= !flow->waiting.first;
    return &flow->waiting;
}

static void first_start(struct node *node, struct flow *flow)
{
    struct op *op = queue_first(&flow->waiting);

    queue_remove(&((struct parked *)op)->turn);
    if (op->origin.kind == ORIGIN_NONE) {
        op_wake(node, op, ERR_CLOSED, "the client has gone");
        return;
    }
    op->origin.delayed_us = (uint32_t)op_age_us(node, op);
    op->origin.cost = cost_of(&((struct parked *)op)->request);
    flow->running += op->origin.cost;
    op_wake(node, op, 0, NULL);
}

bool shares_wake(struct node *node)
{
    for (; node->ready_flows; node->ready_flows &= node->ready_flows - 1) {
        struct flow *flow = &node->shares->flows[__builtin_ctzll(node->ready_flows)];
        uint64_t lock_id;

        if (!flow->waiting.first || window_is_full(node, flow))
            continue;
        lock_id = ((struct parked *)queue_first(&flow->waiting))->request.lock.id;
        do
            first_start(node, flow);
        while (has_lock_id(queue_first(&flow->waiting), lock_id));
        return true;
    }
    return false;
}

// ---- state --------------------------------------------------------------------------------------

// A flow that has stopped loses its demand at once, so that its successor does not look light.
static void demands_decay(struct node *node)
{
    struct flow *flows = node->shares->flows;
    uint32_t uncounted = node->client_ops;

    for (struct flow *flow = flows; flow < flows + FLOWS; flow++)
        uncounted -= flow->count;
    for (struct flow *flow = flows; flow < flows + FLOWS; flow++) {
        bool has_stopped = flow->demand >= HEAVY_DEMAND && flow->demand == flow->decayed &&
                           !flow->count && uncounted < LIGHT_REQUESTS;

        flow->demand = flow->decayed = has_stopped ? 0 : flow->demand * 3 / 4;
    }
}

void shares_upkeep(struct node *node)
{
    struct shares *shares = node->shares;

    if (node->counts.requests - shares->requests >= BUSY_REQUESTS)
        busy_note(node);
    shares->requests = node->counts.requests;
    if (!node->tracks_flows)
        return;
    node->tracks_flows = always_tracks(node) || node->now_us < shares->busy_until_us;
    demands_decay(node);
    for (struct flow *flow = shares->flows; flow < shares->flows + FLOWS; flow++) {
        // The requests in the window are stuck, and must not block those for other keys.
        if (flow->waiting.first && !flow->has_moved && !node->room_count) {
            flow->window = flow->running + WINDOW_MIN + flow->running / 2;
            flow->is_draining = false;
        }
        flow->has_moved = false;
        node->tracks_flows |= flow->waiting.first != NULL;
        flow_notify(node, flow);
    }
}

void shares_new(struct node *node)
{
    node->shares = memory_new(sizeof *node->shares);
    node->shares->heaviest = node->shares->recent = node->shares->flows;
    node->tracks_flows = always_tracks(node);
    for (size_t i = 0; i < FLOWS; i++)
        node->shares->flows[i].window = WINDOW_MIN;
}

void shares_done(struct node *node)
{
    free(node->shares);
}
