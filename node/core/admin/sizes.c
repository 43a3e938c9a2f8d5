// SPDX-License-Identifier: Apache-2.0
// The sizes of buckets in the whole cluster. Each member reports its own counts (census.c) and the
// share of the key space that they cover. The sum is divided by the total share, which is the
// replication factor when all members answer. A member that is down or slow is
// left out, and makes the result an estimate. A node that serves every shard asks no peer.
#include "node/core/admin/sizes.h"

#include "node/core/admin/census.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/reply.h"
#include "node/core/runtime/send.h"
#include "node/core/shard/silence.h"

struct sizes {
    struct op op;
    struct totals totals;
    struct table asked; // the members that have not answered yet
    uint64_t age_ms;
    bool more;
};

static const struct op_form sizes_form; // at the end of this file

static void sizes_done(struct node *node, struct op *op)
{
    (void)node;
    totals_done(&((struct sizes *)op)->totals);
    table_done(&((struct sizes *)op)->asked);
}

static void sizes_add(struct sizes *sizes, const struct reply *reply)
{
    for (uint32_t i = 0; i < reply->sizes.count; i++)
        totals_add(&sizes->totals, &reply->sizes.items[i]);
    sizes->totals.share += reply->sizes.share;
    sizes->totals.is_estimate |= reply->sizes.is_estimate;
    sizes->more |= reply->more;
    sizes->age_ms = reply->sizes.age_ms > sizes->age_ms ? reply->sizes.age_ms : sizes->age_ms;
}

static void sizes_end(struct node *node, struct op *op)
{
    const struct sizes *sizes = (struct sizes *)op;
    uint32_t share = sizes->totals.share;
    struct reply *reply = reply_new(node, METHOD_SIZES);

    if (share == 0) {
        reply_error(node, &op->origin, METHOD_SIZES, ERR_UNAVAILABLE,
                    "sizes: no node that serves a shard has answered");
    } else {
        totals_list(&sizes->totals, &(struct request){0}, (double)SHARDS_MAX / share, &node->arena,
                    reply);
        reply->sizes.is_estimate |= share != replicas_count(node) * SHARDS_MAX;
        reply->more |= sizes->more;
        reply->sizes.age_ms = sizes->age_ms;
        reply_send(node, &op->origin, reply);
    }
    op_end(node, op);
}

static void sizes_peer_gone(struct node *node, struct op *op, uint64_t peer)
{
    struct table *asked = &((struct sizes *)op)->asked;

    if (table_remove(asked, peer) && asked->count == 0)
        sizes_end(node, op);
}

static void sizes_answered(struct node *node, struct op *op, uint64_t from,
                           const struct message *message)
{
    struct sizes *sizes = (struct sizes *)op;

    if (table_find(&sizes->asked, from) && message->reply->method == METHOD_SIZES &&
        !message->reply->err)
        sizes_add(sizes, message->reply);
    sizes_peer_gone(node, op, from);
}

// Stops waiting if only stuck members are left, and they are too few to be all owners of a shard.
static void sizes_look(struct node *node, struct op *op)
{
    const struct table *asked = &((struct sizes *)op)->asked;
    uint32_t stuck = 0;

    for (uint32_t i = 0; i < members_count(node); i++) {
        if (!table_find(asked, member_at(node, i)))
            continue;
        coordinator_probe(node, member_at(node, i));
        stuck += peer_is_stuck(node, member_at(node, i));
    }
    if (stuck == asked->count && stuck < replicas_count(node))
        sizes_end(node, op);
    else
        op_look_at(node, op, node->now_us + FORWARD_LOOK_US);
}

static void members_ask(struct node *node, struct sizes *sizes, const struct request *request)
{
    struct request *question = arena_alloc(&node->arena, sizeof *question);
    const struct message message = {
        .kind = MESSAGE_FORWARD, .op = sizes->op.id, .request = question};

    request_init(question, METHOD_SIZES);
    question->list.prefix = arena_copy(&node->arena, request->list.prefix);
    question->list.behind = arena_copy(&node->arena, request->list.behind);
    question->list.recount = request->list.recount;
    for (uint32_t i = 0; i < members_count(node); i++) {
        uint64_t member = member_at(node, i);

        if ((int)i == node->self || !node_reachable(node, member))
            continue;
        table_set(&sizes->asked, member, sizes);
        node_send(node, member, &message);
    }
}

void sizes_request(struct node *node, const struct origin *origin, const struct request *request)
{
    struct reply *own = reply_new(node, METHOD_SIZES);
    struct sizes *sizes;

    if (!node->topology) {
        reply_error(node, origin, METHOD_SIZES, ERR_NO_CLUSTER, reply_no_cluster(node));
        return;
    }
    if (request->list.prefix.size > BUCKET_SIZE_MAX ||
        request->list.behind.size > BUCKET_SIZE_MAX) {
        reply_error(node, origin, METHOD_SIZES, ERR_INVALID,
                    "sizes: prefix and behind must not be longer than a bucket name (255 bytes)");
        return;
    }
    census_list(node, request, own);
    if (origin->kind == ORIGIN_PEER || own->sizes.share == SHARDS_MAX) {
        reply_send(node, origin, own);
        return;
    }
    sizes = (struct sizes *)op_new(node, &sizes_form, origin, METHOD_SIZES, request->timeout_ms);
    sizes_add(sizes, own);
    members_ask(node, sizes, request);
    if (sizes->asked.count == 0)
        sizes_end(node, &sizes->op);
    else
        op_look_at(node, &sizes->op, node->now_us + FORWARD_LOOK_US);
}

static const struct op_form sizes_form = {
    .kind = OP_SIZES,
    .size = sizeof(struct sizes),
    .done = sizes_done,
    .answers = {MESSAGE_FORWARDED},
    .answered = sizes_answered,
    .peer_gone = sizes_peer_gone,
    .look = sizes_look,
    .timed_out = sizes_end,
};
