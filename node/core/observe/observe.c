// SPDX-License-Identifier: Apache-2.0
#include "node/core/observe/api.h"
#include "node/core/observe/state.h"
#include "node/core/repair/api.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/reply.h"
#include "node/data/standing.h"

#include <stdlib.h>

void observe_new(struct node *node)
{
    node->observe = memory_new(sizeof *node->observe);
    node->on_slow = slow_record;
    traffic_init(&node->observe->traffic, node->settings.seed, node->now_us);
}

void observe_done(struct node *node)
{
    traffic_done(&node->observe->traffic);
    slow_log_done(&node->observe->slow);
    failures_done(node);
    free(node->observe);
}

void observe_status(const struct node *node, struct status *status)
{
    struct histogram gets = node->get_us, puts = node->put_us;

    histogram_subtract(&gets, &node->observe->gets.previous);
    histogram_subtract(&puts, &node->observe->puts.previous);
    status->get_p50_us = histogram_quantile(&gets, 5000);
    status->get_p99_us = histogram_quantile(&gets, 9900);
    status->put_p50_us = histogram_quantile(&puts, 5000);
    status->put_p99_us = histogram_quantile(&puts, 9900);
    status->client_requests = node->observe->client_requests;
}

void observe_upkeep(struct node *node)
{
    struct observe_state *observe = node->observe;
    struct status status = {0};

    failures_upkeep(node);
    traffic_tick(&observe->traffic, node->now_us);
    if (node->now_us < observe->trend.due_us)
        return;
    observe->gets.previous = observe->gets.current;
    observe->puts.previous = observe->puts.current;
    observe->gets.current = node->get_us;
    observe->puts.current = node->put_us;
    observe_status(node, &status);
    repair_status(node, &status);
    trend_add(&observe->trend, node->now_us, &status);
}

void observe_key(struct node *node, const struct key *key, bool writes)
{
    struct traffic *traffic = &node->observe->traffic;

    if (traffic->shard_count != node->topology->shards)
        traffic_reshard(traffic, node->topology->shards, node->now_us);
    traffic_count_key(traffic, key, writes);
}

void observe_source(struct node *node, const struct event *event, struct slice bucket,
                    const uint32_t counts[2])
{
    node->observe->client_requests += counts[0] + counts[1];
    traffic_count_source(&node->observe->traffic, bucket, event->requester, event->who.user,
                         counts);
}

void observe_siblings(struct node *node, uint32_t values)
{
    sibling_counts_add(&node->observe->siblings, values);
}

void observe_request(struct node *node, const struct origin *origin, const struct request *request)
{
    struct observe_state *observe = node->observe;
    struct reply *reply = reply_new(node, request->method);

    if (request->method == METHOD_TOP) {
        traffic_report(&observe->traffic, node->now_us, &node->arena, &reply->load);
        trend_report(&observe->trend, &node->arena, &reply->load);
    } else {
        if (request->slow.reset)
            slow_log_reset(&observe->slow);
        slow_log_report(&observe->slow, &node->arena, &reply->slow);
        reply->slow.threshold_us = node->settings.slow_us;
    }
    reply_send(node, origin, reply);
}

static uint32_t shards_without_quorum(const struct topology *topology, const bool *serves)
{
    uint32_t count = 0;

    for (uint32_t shard = 0; shard < topology->shards; shard++) {
        uint32_t living = 0;

        for (uint32_t rank = 0; rank < topology->replicas; rank++)
            living += serves[topology_owners(topology, shard)[rank]];
        count += owners_are_short(living, topology->replicas);
    }
    return count;
}

void node_figures(const struct node *node, struct figures *out)
{
    const struct topology *topology = node->topology;
    const struct store_cache *cache = store_cache(node->store);
    bool serves[MEMBERS_MAX] = {false};

    *out = (struct figures){.slow_requests = node->observe->slow.total,
                            .page_reads = cache->reads,
                            .page_reads_in_flight = cache->reads_in_flight,
                            .loop_faults = cache->faults,
                            .is_cached = !cache->is_partial,
                            .siblings = node->observe->siblings,
                            .buckets = &node->observe->traffic.totals};
    if (!topology)
        return;
    for (uint32_t i = 0; i < topology->member_count; i++) {
        uint64_t id = topology->members[i].id;

        if (topology->members[i].role == ROLE_DEAD)
            continue;
        serves[i] = node_reachable(node, id);
        out->members += 1;
        out->members_alive += node_state_of(node, id) == MEMBER_ALIVE;
    }
    out->shards_without_quorum = shards_without_quorum(topology, serves);
}
