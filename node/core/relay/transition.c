// SPDX-License-Identifier: Apache-2.0
#include "node/core/relay/transition.h"

#include "node/core/bucket/bucket.h"
#include "node/core/bucket/locality.h"
#include "node/core/quorum/levels.h"
#include "node/core/relay/state.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/queue.h"
#include "node/core/runtime/send.h"
#include "node/core/shard/first.h"
#include "node/data/program.h"

#include <stdlib.h>

struct transition *transition_find(const struct node *node, uint32_t shard)
{
    return node->transitions.count ? table_find(&node->transitions, shard) : NULL;
}

bool transition_is_strict(const struct node *node, uint32_t shard)
{
    const struct transition *transition = transition_find(node, shard);

    return transition && transition->is_strict;
}

bool request_is_regional(const struct node *node, const struct request *request, uint32_t shard)
{
    return node->topology->regions.count > 1 &&
           (locality_is_inherited(request, bucket_last_known(node, request->bucket)) ||
            locality_of(node, request, shard).first != RANKS_ALL);
}

static bool request_reads_one(const struct node *node, const struct request *request)
{
    int level;

    if (method_writes(request->method) || request_is_led(request))
        return false;
    level = level_pick(request->r, bucket_last_known(node, request->bucket)->r, LEVEL_QUORUM);
    return level_resolve(level, replicas_count(node)) == 1;
}

// The usual leader is also the first owner of its region, whose `local` commands meet scripts at
// its locks. While a verdict divides these roles, those commands therefore need the lead. A list of
// ranks selects the leader regardless of verdicts (shard/first.c).
bool transition_concerns(const struct node *node, const struct request *request, uint32_t shard)
{
    bool is_strict = node->is_aside || transition_is_strict(node, shard), is_ordered;

    if (!method_has_key(request->method) || !bucket_class_of(request->bucket)->is_lockable)
        return false;
    is_ordered =
        method_writes(request->method) || request->lock.mode || request_is_program(request);
    if (!request_is_regional(node, request, shard))
        return is_ordered || (is_strict && request_reads_one(node, request));
    if (!is_strict || request_is_led(request))
        return is_strict && is_ordered;
    return leader_among(node, shard, (1U << replicas_count(node)) - 1) == node->settings.self.id;
}

struct transition *transition_begin(struct node *node, uint32_t shard, uint64_t end_ms)
{
    struct transition *transition = transition_find(node, shard);

    if (!transition) {
        transition = memory_new(sizeof *transition);
        transition->shard = shard;
        transition->admitted_us = node->now_us;
        table_set(&node->transitions, shard, transition);
    }
    if (end_ms > transition->end_ms) {
        transition->end_ms = end_ms;
        transition->notified = 0;
    }
    return transition;
}

void transitions_begin(struct node *node, uint64_t owner)
{
    int member;

    if (!node->topology)
        return;
    member = topology_member(node->topology, owner);
    for (uint32_t shard = 0; shard < node->topology->shards; shard++) {
        if (!owner || topology_rank(node->topology, shard, member) >= 0)
            (void)transition_begin(node, shard, node->wall_ms + TRANSITION_MS);
    }
}

struct rival *transition_rival(const struct node *node, struct transition *transition, uint64_t id)
{
    for (uint32_t i = 0; i < transition->rival_count; i++) {
        if (transition->rivals[i].id == id)
            return &transition->rivals[i];
    }
    if (id == node->settings.self.id || transition->rival_count == RIVALS_MAX)
        return NULL;
    transition->rivals[transition->rival_count].id = id;
    return &transition->rivals[transition->rival_count++];
}

// ---- changes of topology ------------------------------------------------------------------------

static uint64_t owner_at(const struct topology *topology, uint32_t shard, uint32_t rank)
{
    return topology->members[topology_owners(topology, shard % topology->shards)[rank]].id;
}

static bool awaits_handoff(const struct topology *topology, uint32_t shard, uint32_t rank)
{
    const struct handover *handover = topology_handover(topology, shard % topology->shards, rank);

    return handover && handover->need_count;
}

static bool leader_may_differ(const struct topology *a, const struct topology *b, uint32_t shard)
{
    bool differs = a->replicas != b->replicas;

    for (uint32_t rank = 0; !differs && rank < a->replicas; rank++)
        differs = owner_at(a, shard, rank) != owner_at(b, shard, rank) ||
                  awaits_handoff(a, shard, rank) != awaits_handoff(b, shard, rank);
    return differs;
}

// Both halves of a doubled shard inherit its transition. Its requests have the old name, so they
// are sent again.
static void transition_split(struct node *node, struct transition *whole, uint32_t shard)
{
    struct transition *half = transition_begin(node, shard, whole->end_ms);

    for (uint32_t i = 0; i < whole->rival_count; i++)
        (void)transition_rival(node, half, whole->rivals[i].id);
    half->is_strict = whole->is_strict;
    whole->tenure = TENURE_NONE;
    queue_sort_by_age(node, &whole->parked);
    queue_wake(node, &whole->parked, 0, NULL);
}

static void shard_follow(struct node *node, const struct topology *before, uint32_t shard)
{
    struct transition *transition = transition_find(node, shard % before->shards);

    if (transition && shard >= before->shards)
        transition_split(node, transition, shard);
    if (!leader_may_differ(before, node->topology, shard))
        return;
    transition = transition_begin(node, shard, node->wall_ms + TRANSITION_MS);
    for (uint32_t rank = 0; rank < before->replicas; rank++)
        (void)transition_rival(node, transition, owner_at(before, shard, rank));
}

void transitions_follow(struct node *node)
{
    struct topology *before = node->relay->followed;

    if (!node->topology || (before && before->epoch == node->topology->epoch))
        return;
    if (before) {
        for (uint32_t shard = 0; shard < node->topology->shards; shard++)
            shard_follow(node, before, shard);
    }
    topology_free(before);
    node->relay->followed = topology_clone(node->topology);
}

// ---- messages -----------------------------------------------------------------------------------

void transition_send(struct node *node, const struct transition *transition, uint64_t to,
                     enum succession_step step, struct slice rest)
{
    struct message message = {.kind = MESSAGE_SUCCESSION};
    struct buffer payload = {0};

    if (!peer_is_linked(node, to))
        return;
    if (transition->is_strict)
        step |= SUCCESSION_STRICT;
    buffer_add_u8(&payload, (uint8_t)step);
    buffer_add_varint(&payload, shard_name(node, transition->shard));
    buffer_add_varint(&payload, transition->end_ms);
    buffer_add_slice(&payload, rest);
    message.payload = arena_copy(&node->arena, buffer_slice(&payload));
    buffer_done(&payload);
    node_send(node, to, &message);
}

void succession_send(struct node *node, uint64_t to, enum succession_step step,
                     const uint64_t *fields, size_t count)
{
    struct message message = {.kind = MESSAGE_SUCCESSION};

    if (!peer_is_linked(node, to))
        return;
    node->scratch.size = 0;
    buffer_add_u8(&node->scratch, (uint8_t)step);
    for (size_t i = 0; i < count; i++)
        buffer_add_varint(&node->scratch, fields[i]);
    message.payload = arena_copy(&node->arena, buffer_slice(&node->scratch));
    node_send(node, to, &message);
}

void transition_notify(struct node *node, uint64_t to, const struct request *request,
                       uint32_t shard)
{
    struct transition *transition = transition_find(node, shard);

    if (!transition || transition->notified == to || transition->end_ms <= node->wall_ms ||
        !transition_concerns(node, request, shard))
        return;
    transition->notified = to;
    transition_send(node, transition, to, SUCCESSION_NOTICE, (struct slice){0});
}

// ---- the end ------------------------------------------------------------------------------------

static void transition_free(struct transition *transition)
{
    clock_done(&transition->inherited);
    buffer_done(&transition->locks);
    buffer_done(&transition->claims);
    free(transition);
}

static bool is_over(const struct node *node, const struct transition *transition)
{
    for (uint32_t i = 0; i < transition->rival_count; i++) {
        if (transition->rivals[i].ticket)
            return false;
    }
    return transition->end_ms <= node->wall_ms && !transition->parked.first;
}

void transitions_upkeep(struct node *node)
{
    struct table *all = &node->transitions;
    uint64_t latest_ms = node->wall_ms + UINT64_C(2) * TRANSITION_MS;

    transitions_follow(node);
    for (uint32_t shard = 0; all->count && shard < node->topology->shards; shard++) {
        struct transition *transition = table_find(all, shard);

        if (transition && transition->end_ms > latest_ms) // a wall clock is wrong
            transition->end_ms = node->wall_ms;
        if (transition && is_over(node, transition))
            transition_free(table_remove(all, shard));
    }
}

void transitions_done(struct node *node)
{
    struct transition *transition;

    for (size_t at = 0; (transition = table_next(&node->transitions, &at));)
        transition_free(transition);
    table_done(&node->transitions);
    topology_free(node->relay->followed);
}
