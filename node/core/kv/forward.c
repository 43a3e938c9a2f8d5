// SPDX-License-Identifier: Apache-2.0
// Who coordinates a request: this node as an owner, another owner (relay.c), or where none serves
// this node as a guest.
#include "node/core/kv/forward.h"

#include "node/core/conditional/api.h"
#include "node/core/kv/api.h"
#include "node/core/kv/behind.h"
#include "node/core/kv/bucket.h"
#include "node/core/kv/expire.h"
#include "node/core/kv/lock.h"
#include "node/core/kv/read.h"
#include "node/core/kv/relay.h"
#include "node/core/kv/state.h"
#include "node/core/quorum/guest.h"
#include "node/core/quorum/poll.h"
#include "node/core/quorum/poll_reply.h"
#include "node/core/quorum/pool.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/park.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/release.h"
#include "node/core/runtime/reply.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/first.h"
#include "node/core/topology/api.h"

#include <stdlib.h>

static void coordinate(struct node *node, const struct origin *origin,
                       const struct request *request, const struct key *key)
{
    struct bucket_properties properties;
    uint64_t waits_for = 0;
    int err = bucket_lookup(node, request->bucket, &properties, &waits_for);

    if (err == ERR_AGAIN)
        park_request(node, origin, request, waits_for);
    else if (err)
        reply_error(node, origin, request->method, err,
                    "cannot read the bucket's properties: try again");
    else if (!node_holds(node, key->shard) &&
             !guests_allowed(node, request->strict || properties.strict))
        forward_refuse(node, origin, request, key->shard);
    else if (request_is_led(request))
        leader_start(node, origin, request, key, &properties);
    else if (request->method == METHOD_GET || request->method == METHOD_GROUP)
        read_start(node, origin, request, key, &properties);
    else if (request->method == METHOD_EXPIRE)
        expire_start(node, origin, request, key, &properties);
    else if (!behind_read_first(node, origin, request, key, &properties))
        put_start(node, origin, request, key, &properties);
}

static void coordinate_in_turn(struct node *node, const struct origin *origin,
                               const struct request *request, const struct key *key)
{
    const struct lock_time now = {node->expiry_ms, node->begin_ms};
    struct lock_time time = now;
    struct origin holder = *origin;
    bool is_admitted = lock_admit(node, &holder, request, key, &time);

    lock_set_ranks(node, &holder, locality_of(node, request, key->shard).first);
    if (!is_admitted)
        return;
    node->expiry_ms = time.expiry_ms;
    node->begin_ms = time.begin_ms;
    coordinate(node, &holder, request, key);
    node->expiry_ms = now.expiry_ms;
    node->begin_ms = now.begin_ms;
}

void request_coordinate(struct node *node, const struct origin *origin,
                        const struct request *request, const struct key *key)
{
    if (!node->kv->serves_locks)
        node->kv->serves_locks = bucket_class_of(key->bucket)->is_lockable;
    if (lock_applies(node, request))
        coordinate_in_turn(node, origin, request, key);
    else
        coordinate(node, origin, request, key);
}

// Where all others refuse: as a guest, or as an owner who asked the first one in vain.
static bool may_coordinate(const struct node *node, const struct request *request, uint32_t shard)
{
    bool expires = request->method == METHOD_EXPIRE;
    bool data = method_has_key(request->method) && !expires;

    if (request_is_led(request))
        return node_serves(node, shard);
    return (data && guests_allowed(node, request->strict)) ||
           ((data || expires) && bucket_is_typed(request->bucket) && node_holds(node, shard));
}

// While replicas move, every owner that we know may refuse for a moment. A conditional request, or
// one of a Redis client, which would not retry, waits for three quarters of its time, so that its
// last attempt still has time to finish.
static bool may_wait(const struct node *node, const struct forward *forward)
{
    const struct op *op = &forward->poll.op;
    uint32_t shard = forward->poll.key.shard;
    uint32_t ranks =
        locality_of(node, &forward->request, shard).allowed & ((1u << replicas_count(node)) - 1);

    return (request_is_led(&forward->request) ||
            bucket_class_of(forward->request.bucket)->is_lockable) &&
           op->origin.kind != ORIGIN_NONE && op_age_us(node, op) < op_time_us(op) / 4 * 3 &&
           owners_reachable_among(node, shard, ranks) > (uint32_t)__builtin_popcount(ranks) / 2;
}

// If all owners are reachable and refuse a write, they or this node probably lack the newest
// topology. A read would miss what this node acknowledged as a fallback node, so the write waits
// for half of its time, as it does for a busy owner.
static bool awaits_topology(const struct node *node, const struct forward *forward)
{
    const struct op *op = &forward->poll.op;
    uint32_t shard = forward->poll.key.shard;
    uint32_t ranks =
        locality_of(node, &forward->request, shard).allowed & ((1u << replicas_count(node)) - 1);

    return forward->was_sent && method_writes(op->method) && node->topology->epoch > 1 &&
           !owner_is_self(node, shard) && op_age_us(node, op) < op_time_us(op) / 2 &&
           owners_reachable_among(node, shard, ranks) == (uint32_t)__builtin_popcount(ranks);
}

// No owner serves, as far as we can see: we coordinate, wait, or refuse. Ends the operation.
static void forward_nobody(struct node *node, struct forward *forward)
{
    struct op *op = &forward->poll.op;
    struct origin origin = op->origin;
    struct request request = request_again(node, op, &forward->request);
    struct key key = forward->poll.key;
    bool coordinates = may_coordinate(node, &request, key.shard);
    bool waits = coordinates ? awaits_topology(node, forward) : may_wait(node, forward);
    uint64_t pause_us = answer_soon_us(node, &forward->poll);

    key.bucket = request.bucket;
    key.key = request.key;
    poll_end(node, (struct poll *)op);
    if (waits)
        park_for(node, &origin, &request, pause_us);
    else if (coordinates)
        request_coordinate(node, &origin, &request, &key);
    else
        forward_refuse(node, &origin, &request, key.shard);
}

// The next owner, which is this node where its turn to lead has come.
static bool forward_further(struct node *node, struct forward *forward)
{
    if (!request_is_led(&forward->request) || !leader_is_self(node, forward->poll.key.shard))
        return forward_next(node, forward);
    forward_nobody(node, forward);
    return true;
}

static bool bucket_lacks_ttl(struct node *node, struct slice name)
{
    struct bucket_properties properties;
    uint64_t waits_for;

    return bucket_lookup(node, name, &properties, &waits_for) == 0 && !properties.ttl_ms;
}

void forward_start(struct node *node, const struct origin *origin, const struct request *request,
                   const struct key *key)
{
    struct forward *forward;

    if (origin->kind == ORIGIN_PEER) {
        const struct peer *peer = peer_find(node, origin->peer);

        if (peer && peer->view.epoch < node->topology->epoch && node->topology->epoch > 1)
            cluster_differs(node, peer->id, true); // it may go by owners of the past
        reply_error(node, origin, request->method, ERR_NOT_SERVING,
                    "the chosen owner has no complete replica of the shard: try another node");
        return;
    }
    forward = forward_new(node, origin, request, key);
    // This node needs the properties if it has to coordinate after all, and for the quota.
    if (may_coordinate(node, request, key->shard) ||
        (cluster_finalized(node, RELEASE_0_4) && method_has_key(request->method)))
        bucket_remember(node, request->bucket);
    if (request->set & PUT_SET_EXPIRES && !request->write.expires_ms)
        forward->bucket_lacks_ttl = bucket_lacks_ttl(node, request->bucket);
    if (request->lock.mode == LOCK_SHARED && bucket_class_of(key->bucket)->is_lockable)
        op_look_at(node, &forward->poll.op, node->now_us + FORWARD_SILENT_US);
    if (!forward_next(node, forward))
        forward_nobody(node, forward);
}

// The coordinator is shutting down. Its successor is chosen as for a new request, and may be this
// node.
static void forward_restart(struct node *node, struct forward *forward)
{
    struct op *op = &forward->poll.op;
    struct request request = request_again(node, op, &forward->request);

    if (op->origin.kind != ORIGIN_NONE)
        park_restart(node, &op->origin, &request);
    poll_end(node, &forward->poll);
}

// Slices of the reply belong to the event: they are good until the step ends, like all actions.
static void forward_answered(struct node *node, struct op *op, uint64_t from,
                             const struct message *message)
{
    struct forward *forward = (struct forward *)op;
    struct answer *answer = forward_waiting(forward, from);
    struct reply *reply;

    if (!message->reply || !answer)
        return;
    answer->state = ANSWER_FAILED;
    if (message->reply->err == ERR_NOT_SERVING && peer_phase_of(node, from) == PEER_STOPPING) {
        forward_restart(node, forward);
        return;
    }
    if (refusal_is_of_node(message->reply->err) && forward_further(node, forward))
        return;
    if (refusal_is_of_node(message->reply->err) && forward->refusal) {
        forward_refuse_all(node, forward);
        return;
    }
    if (message->reply->err == ERR_NOT_SERVING &&
        (may_coordinate(node, &forward->request, forward->poll.key.shard) ||
         may_wait(node, forward))) {
        forward_nobody(node, forward);
        return;
    }
    reply = reply_relayed(node, op->method, message->reply);
    if (node->topology->epoch > 1) // the client may be going by an older one
        reply->epoch = node->topology->epoch;
    reply_outcome(node, op, reply);
    poll_end(node, (struct poll *)op);
}

static void forward_peer_gone(struct node *node, struct op *op, uint64_t from)
{
    struct forward *forward = (struct forward *)op;
    struct answer *answer = forward_waiting(forward, from);
    bool harmless = !method_writes(op->method);

    if (!answer)
        return;
    answer->state = ANSWER_FAILED;
    if (harmless && forward_further(node, forward))
        return;
    if (harmless && may_coordinate(node, &forward->request, forward->poll.key.shard)) {
        forward_nobody(node, forward);
        return;
    }
    reply_error(node, &op->origin, op->method, ERR_CLOSED,
                arena_text(&node->arena, "%s: lost the connection to the coordinator %s: %s",
                           method_title(op->method), node_name_of(node, from),
                           harmless ? "retry"
                           : op->method == METHOD_ADD
                               ? reply_advice(op->method)
                               : "it may have taken effect; retry with the same token"));
    poll_end(node, (struct poll *)op);
}

// A read goes to the first owner only for the key's lock, so it does not wait for a silent one.
static void forward_look(struct node *node, struct op *op)
{
    struct poll *poll = (struct poll *)op;

    if (node->now_us >=
        op->deadline.item.key) // it ends in this step, and a message would outlive it
        return;
    op_look_at(node, op, node->now_us + FORWARD_SILENT_US / 4);
    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        const struct answer *answer = &poll->answers[rank];

        if (answer->state == ANSWER_WAITING && owners_reachable(node, poll->key.shard) > 1 &&
            node->now_us >= answer->asked_us + FORWARD_SILENT_US &&
            peer_is_silent(node, answer->node, FORWARD_SILENT_US)) {
            forward_peer_gone(node, op, answer->node);
            return;
        }
    }
}

// Whoever has the request deals with that himself; when he refuses, the new owners are asked too.
static void forward_renewed(struct node *node, struct op *op)
{
    struct poll *poll = (struct poll *)op;
    uint64_t owners[REPLICAS_MAX];
    uint32_t count = owners_list(node, poll->key.shard, owners);

    poll->generation = owners_generation(node, poll->key.shard);
    for (uint32_t i = 0; i < count && poll->answer_count < ANSWERS_MAX; i++) {
        if (poll_rank(poll, owners[i]) < 0)
            poll->answers[poll->answer_count++].node = owners[i];
    }
    forward_keep_local(node, (struct forward *)op);
}

static void forward_timed_out(struct node *node, struct op *op)
{
    const struct forward *forward = (const struct forward *)op;
    const char *advice = reply_advice(op->method);

    if (method_writes(op->method) && request_is_led(&forward->request))
        advice = "it may still take effect; read the key with --latest to find out";
    forward_cancel(node, (struct forward *)op);
    reply_timeout(node, op, ERR_TIMEOUT, advice);
    poll_end(node, (struct poll *)op);
}

static const struct op_form forward_form = {
    .kind = OP_FORWARD,
    .size = sizeof(struct forward),
    .answers = {MESSAGE_FORWARDED},
    .answered = forward_answered,
    .peer_gone = forward_peer_gone,
    .look = forward_look,
    .timed_out = forward_timed_out,
    .renewed = forward_renewed,
};

void kv_new(struct node *node)
{
    node->kv = memory_new(sizeof *node->kv);
    node->kv->forward_form = &forward_form;
}

void kv_done(struct node *node)
{
    buckets_done(node);
    behind_done(node);
    table_done(&node->kv->reaping);
    locks_done(node);
    buffer_done(&node->kv->gathered);
    free(node->kv);
}
