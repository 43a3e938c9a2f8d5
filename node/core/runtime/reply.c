// SPDX-License-Identifier: Apache-2.0
// Replies: to a client by its ticket or to the peer that forwarded the request, and the sentences
// of failures: what failed: counts: what to do.
#include "node/core/runtime/reply.h"

#include "base/ledger.h"
#include "node/core/runtime/action.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/send.h"
#include "node/core/runtime/share.h"
#include "node/data/advice.h"

#include <inttypes.h>

struct reply *reply_new(struct node *node, enum method method)
{
    struct reply *reply = arena_new(&node->arena, sizeof *reply);

    reply->method = method;
    return reply;
}

struct reply *reply_relayed(struct node *node, enum method method, const struct reply *received)
{
    struct reply *reply = reply_new(node, method);

    if (method_rows[received->method].result == method_rows[method].result) {
        *reply = *received;
        reply->method = method;
    } else {
        reply->err = ERR_PROTOCOL;
        reply->text = slice_of_text("a peer replied with the result of another method");
    }
    return reply;
}

// A front end that has no memory for the values needs the key to read them again.
static bool has_large_values(const struct reply *reply)
{
    return reply->method == METHOD_GET && reply->kv.version_count &&
           (reply->kv.version_count > 1 || reply->kv.versions[0].value.size > LEDGER_TINY / 2);
}

void reply_of_key(struct node *node, struct reply *reply, const struct key *key)
{
    if (!has_large_values(reply) && !(node->seals && reply_kv(reply)->token.size))
        return;
    reply->kv.bucket =
        arena_copy(&node->arena, key->bucket); // the operation may end with this step
    reply->kv.key = arena_copy(&node->arena, key->key);
}

// The error and its sentence, without the values and the context that came with them.
static const struct reply *reply_bare(struct node *node, const struct reply *reply)
{
    struct reply *bare = reply_new(node, reply->method);

    bare->err = reply->err;
    bare->text = reply->text;
    return bare;
}

// An unverified premise is a step of a protocol, and no client sees it.
static bool is_failure(const struct reply *reply)
{
    return reply->err && !reply->owners.needed &&
           (reply->err != ERR_UNVERIFIED || reply->method == METHOD_CHANGES);
}

// Every request that was in flight counts, even one that only waited for a page and never became a
// quorum operation. A feed's wait for events is no load, and a refusal is no service.
static void pace_note(struct node *node, const struct origin *origin, const struct reply *reply)
{
    if (origin->since_us != node->now_us && reply->method != METHOD_CHANGES &&
        reply->err != ERR_OVERLOADED)
        pace_answered(&node->pace, node->now_us - origin->since_us);
}

void reply_send(struct node *node, const struct origin *origin, const struct reply *reply)
{
    struct action *action;

    if (reply->err == ERR_PRECONDITION && origin->may_not_read)
        reply = reply_bare(node, reply);
    if (node->now_us - origin->since_us >= SLOW_DELAY_US && origin->kind != ORIGIN_NONE &&
        method_has_key(reply->method))
        node->has_slow_reply = true;
    if (origin_is_slow(node, origin))
        reply = node->on_slow(node, origin, reply);
    if (origin->claim) {
        struct claim_event event = {origin->claim, !origin->is_applied, true, false};

        buffer_add(&node->claim_events, &event, sizeof event);
    }
    if (node->on_region_reply && origin->kind == ORIGIN_CLIENT &&
        node->on_region_reply(node, origin, reply))
        return;
    if (is_failure(reply)) {
        node->counts.requests_refused += 1;
        node->has_timed_out |= reply->err == ERR_TIMEOUT || reply->err == ERR_UNAVAILABLE;
    }
    if (is_failure(reply) && origin->kind == ORIGIN_CLIENT)
        latencies_add_failure(&node->latencies, reply->method, reply->err);
    if (origin->kind == ORIGIN_CLIENT) {
        if (origin->is_watched && node->on_watched(node, origin, reply))
            return;
        pace_note(node, origin, reply);
        action = node_act(node, ACTION_REPLY);
        action->ticket = origin->id;
        action->reply = reply;
        if (origin->flow && !reply->err)
            share_measure(node, origin, reply->method);
    } else if (origin->kind == ORIGIN_PEER) {
        struct message message = {.kind = MESSAGE_FORWARDED, .op = origin->id, .reply = reply};

        node_send(node, origin->peer, &message);
    }
}

void reply_error(struct node *node, const struct origin *origin, enum method method, int err,
                 const char *text)
{
    struct reply *reply = reply_new(node, method);

    reply->err = err;
    reply->text = slice_of_text(text);
    reply_send(node, origin, reply);
}

void reply_lease_ended(struct node *node, const struct origin *origin, enum method method)
{
    bool may_resend = origin->kind == ORIGIN_PEER && lease_has_ended(node, origin);

    reply_error(node, origin, method, may_resend ? ERR_STALE : ERR_UNAVAILABLE,
                arena_text(&node->arena,
                           "%s: %s could not start it in time: nothing was done; retry",
                           method_title(method), node->settings.self.name));
}

const char *reply_no_cluster(const struct node *node)
{
    const struct peer *peer;

    for (size_t at = 0; !node->topology && (peer = table_next(&node->peers, &at));) {
        if (peer->view.epoch || peer->linked_epoch)
            return "this node has not received the cluster's topology yet: use another node";
    }
    return "this node belongs to no cluster yet: if it was a member, start the others and check "
           "its volume; cluster init forms a new cluster";
}

bool shard_refused(struct node *node, const struct origin *origin, const struct request *request)
{
    const char *text = NULL;
    uint32_t first, counted;

    if (!node->topology) {
        reply_error(node, origin, request->method, ERR_NO_CLUSTER, reply_no_cluster(node));
        return true;
    }
    first = topology_first_shards(node->topology);
    counted = request->list.shards ? request->list.shards : first;
    if (request->method != METHOD_SCAN && counted != node->topology->shards) {
        reply_error(node, origin, request->method, ERR_STALE,
                    arena_text(&node->arena,
                               "there are %" PRIu32 " shards now, not %" PRIu32
                               ": fetch the topology again",
                               node->topology->shards, counted));
        return true;
    }
    if (request->list.shard >= counted)
        text = arena_text(&node->arena, "shards are numbered 0..%" PRIu32, counted - 1);
    else if (request->list.after.size && request->list.after.size != TREE_KEY_SIZE)
        text = arena_text(&node->arena, "after must be the cursor from the previous %s",
                          request->method == METHOD_SCAN ? "scan" : "reply");
    if (text)
        reply_error(node, origin, request->method, ERR_INVALID, text);
    return text;
}

const char *reply_advice(enum method method)
{
    if (method == METHOD_ADD)
        return "the increment may still take effect; a retry may count it twice";
    return method_writes(method) ? "it may still take effect" ADVICE_TOKEN : "retry";
}

void reply_timeout(struct node *node, const struct op *op, int err, const char *advice)
{
    reply_error(node, &op->origin, op->method, err,
                arena_text(&node->arena, "%s: no answer in %" PRIu64 " ms: %s",
                           method_title(op->method), op_age_us(node, op) / 1000, advice));
}

void waiting_timed_out(struct node *node, struct op *op)
{
    reply_timeout(node, op, ERR_UNAVAILABLE, "nothing was done; retry");
    op_end(node, op);
}
