// SPDX-License-Identifier: Apache-2.0
// The coordinator of a quorum write (DeCandia et al., "Dynamo", SOSP 2007, sections 4.5 and 4.6).
// Its input is a delta: a new version with a fresh dot, and the context that the version replaces.
// A delete is a delta without a version. prepare.c makes the delta and calls the first three steps.
//
//   put_begin       put_apply       put_replicate           W replicas have it on disk
//   ─────▶ PREPARING ─────▶ APPLIED ─────▶ REPLICATING ────────────────────────────▶ success
//              │                            │  ▲    │
//              │ no quorum is reachable,    └──┘    └─ too many fail, or ──▶ TIMEOUT: the write
//              ▼ or the write is invalid  an answer    the time is up        may still take effect
//     error: nothing was written          or a timer
//
// The write goes to all N owners, and the reply waits for any W of them, this node included. By
// default a write is sloppy: until it replies, it replaces each owner that is down, fails or is
// late with a fallback node, which is a member that does not own the key. That node keeps the write
// until the owners have it (hinted handoff). It counts towards W, but not towards PW, which counts
// only owners. A strict write uses no fallback nodes.
//
// The put ends with its reply. Anti-entropy delivers the write to owners that have missed it.
#include "node/core/write/put.h"

#include "node/core/quorum/guest.h"
#include "node/core/quorum/poll_reply.h"
#include "node/core/quorum/pool.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/reply.h"
#include "node/core/runtime/wait.h"
#include "node/core/shard/takeover.h"
#include "node/core/time/api.h"
#include "node/core/write/put_send.h"

#include <inttypes.h>

static const struct op_form put_form;
static void put_durable(struct node *node, struct op *op);
static void put_settle(struct node *node, struct op *op);

// ---- 1. choose the replicas ---------------------------------------------------------------------

// A node that does not own the key coordinates only if no owner can. It replaces one of them.
static void join_as_fallback(struct node *node, struct poll *poll)
{
    uint32_t own_rank = guest_join(poll, node->settings.self.id);

    for (struct answer *owner = poll->answers; owner < poll->answers + own_rank; owner++) {
        if (owner->state == ANSWER_FAILED && !member_is_remote(node, owner->node)) {
            owner->replaced = true;
            break;
        }
    }
    trace(poll, "no owner is available: %s acts as fallback node", node->settings.self.name);
}

struct put *put_begin(struct node *node, const struct origin *origin, const struct request *request,
                      const struct key *key, const struct put_options *options)
{
    struct poll *poll = poll_new(node, &put_form, origin, request->method, request->timeout_ms);
    struct put *put = (struct put *)poll;

    put->state = PUT_PREPARING;
    poll->explain = request->explain;
    poll->levels[0] = request->w;
    poll->levels[1] = request->pw;
    poll->properties = *options->properties;
    poll->sloppy = guests_allowed(node, request->strict || poll->properties.strict);
    poll->key = op_copy_key(node, &poll->op, key);
    // An owner that is known to be down counts as failed from the start.
    poll_begin(node, poll, options->wanted[0], options->wanted[1]);
    if (poll_rank(poll, node->settings.self.id) < 0)
        join_as_fallback(node, poll);
    if (poll->explain)
        buffer_add_slice(&poll->trace, options->trace);
    trace(poll, "%s in shard %" PRIu32 ": w %u, pw %u of %" PRIu32 " replicas%s",
          method_title(request->method), key->shard, poll->quorum.needed,
          poll->quorum.needed_owners, poll->owner_count, poll->sloppy ? "" : ", owners only");
    return put;
}

// A node without a complete replica coordinates only after every owner was down or has refused. If
// it knows of no complete replica either, no owner will acknowledge the write.
static bool lacks_fallbacks(struct node *node, const struct poll *poll)
{
    struct quorum quorum = poll->quorum;

    if (takeover_reaches_complete(node, poll->key.shard))
        return false;
    for (uint32_t rank = 0; rank < poll->owner_count; rank++)
        quorum_fail(&quorum, rank);
    quorum_set_spare(&quorum, poll->sloppy ? guests_available(node, poll) : 0);
    return quorum_verdict(&quorum) == QUORUM_IMPOSSIBLE;
}

// A refusal now is better than a timeout later, because the client knows that nothing was written.
const char *put_unavailable(struct node *node, struct put *put)
{
    check(put->state == PUT_PREPARING);
    if (poll_verdict(node, &put->poll) == QUORUM_IMPOSSIBLE)
        return reply_shortfall(node, &put->poll, ERR_UNAVAILABLE);
    if (lacks_fallbacks(node, &put->poll))
        return arena_text(&node->arena,
                          "%s: %s reaches no complete replica of shard %" PRIu32 ", and fallback "
                          "nodes alone cannot form a write quorum: nothing was written; see "
                          "quorate cluster status",
                          method_title(put->poll.op.method), node->settings.self.name,
                          put->poll.key.shard);
    if (!put_quorum_is_silent(node, &put->poll))
        return NULL;
    return arena_text(&node->arena,
                      "%s: too few replicas are answering %s for a write quorum: nothing was "
                      "written; retry, or use another node",
                      method_title(put->poll.op.method), node->settings.self.name);
}

// ---- 2. apply the write locally -----------------------------------------------------------------

int put_apply(struct node *node, struct put *put, const struct put_records *write,
              uint64_t *out_position)
{
    struct store_write *first = write->records;
    int err;

    check(put->state == PUT_PREPARING);
    put->is_commit = write->count > 1;
    put_encode(node, put, first, write->count);
    if (put->is_commit)
        err = store_apply_all(node->store, first, write->count, &node->arena, out_position);
    else
        err = store_apply(node->store, &first->key, &first->delta, &node->arena, out_position);
    if (err)
        return err;
    // The shard clock now has the dot, so it is not issued again. A restarted node is a new actor.
    check(clock_contains(store_clock(node->store, first->key.shard), write->dot));
    check_slow(store_mint(node->store, first->key.shard).counter > write->dot.counter);
    put->dot = write->dot;
    put->state = PUT_APPLIED;
    return 0;
}

// ---- 3. send it to the other replicas -----------------------------------------------------------

// The sloppy quorum: each failed replica gets one fallback node, as long as any is left.
static void replace_failed(struct node *node, struct put *put, struct message *apply)
{
    struct poll *poll = &put->poll;

    check(put->state == PUT_REPLICATING && poll->sloppy);
    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        if (poll->answers[rank].state == ANSWER_FAILED && !poll->answers[rank].replaced)
            (void)put_send_fallback(node, put, rank, apply);
    }
}

// `skipped` has a bit for each rank that needs no message.
static void send_to_all(struct node *node, struct put *put, struct message *apply, uint32_t skipped)
{
    struct poll *poll = &put->poll;

    skipped |= put_send_regions(node, put, apply); // one message serves a whole remote region
    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        if (poll->answers[rank].state != ANSWER_FAILED && !(skipped >> rank & 1))
            put_send_to(node, put, rank, apply);
    }
    if (poll->sloppy)
        replace_failed(node, put, apply);
    put_set_timer(node, put);
}

// The messages leave before the local log is synced, so all disks work in parallel.
void put_replicate(struct node *node, struct put *put, const struct put_records *write,
                   uint64_t position)
{
    struct poll *poll = &put->poll;
    int own_rank = poll_rank(poll, node->settings.self.id);
    struct message apply;

    check(put->state == PUT_APPLIED && own_rank >= 0);
    put->state = PUT_REPLICATING;
    put_message(node, put, write->records, &apply);
    send_to_all(node, put, &apply, 1U << own_rank);
    if (node->topology->handover_count || node->topology->rows)
        put_send_pending(node, put, &apply);
    op_account(node, &poll->op, put->delta.size + put->token.size);
    if (poll->sloppy)
        hedge_earn(&node->put_hedge);

    poll->answers[own_rank].state = ANSWER_WAITING;
    poll->answers[own_rank].asked_us = node->now_us;
    trace(poll, "applied here at log position %" PRIu64, position);
    if (wait_durable(node, position))
        put_durable(node, &poll->op);
    else
        wait_new(node, WAIT_OP, position)->op = op_asking(&poll->op);
}

// Acknowledgements from two sets of owners must not be added up, so the count starts again. The
// delta keeps its dot, which makes it harmless for a replica that already has it.
static void put_owners_changed(struct node *node, struct op *op)
{
    struct put *put = (struct put *)op;

    check(put->state == PUT_REPLICATING);
    poll_renew(node, &put->poll);
    if (put->poll.sloppy && poll_rank(&put->poll, node->settings.self.id) < 0)
        join_as_fallback(node, &put->poll);
    send_to_all(node, put, &(struct message){0}, 0);
    put_settle(node, op);
}

// ---- 4. count the acknowledgements --------------------------------------------------------------

// A replica has the write on disk, or has refused it. Each node counts once. A late owner counts
// even if a fallback node has replaced it.
static void count_answer(struct node *node, struct put *put, uint64_t from, int err)
{
    struct poll *poll = &put->poll;
    int found = poll_rank(poll, from);
    uint32_t rank = found < 0 ? 0 : (uint32_t)found;
    struct answer *answer = &poll->answers[rank];

    check(put->state == PUT_REPLICATING);
    if (found < 0 || answer->state == ANSWER_OK || !quorum_counts(&poll->quorum, rank))
        return;
    answer->answered_us = node->now_us;
    if (err) {
        trace(poll, "%s: %s", node_name_of(node, from), err_code(err));
        if (put_retry_later(node, put, rank, err)) // the replica is only busy
            return;
        answer_fail(poll, rank, err);
        // The write itself is at fault, unless a fallback node's clock has too many gaps.
        if (err == ERR_COLLISION || (err == ERR_TOO_LARGE && !answer_is_guest(poll, rank)))
            poll->sloppy = false;
    } else {
        if (from != node->settings.self.id)
            hedge_measure(&node->put_hedge, node->now_us - answer->asked_us);
        answer_ok(node, poll, rank);
        trace(poll, "%s: durable after %" PRIu64 " us", node_name_of(node, from),
              op_age_us(node, &poll->op));
    }
    put_settle(node, &poll->op);
}

static void put_answered(struct node *node, struct op *op, uint64_t from,
                         const struct message *message)
{
    count_answer(node, (struct put *)op, from, message->err);
}

// The local log is synced. During rebalancing, a new owner does not count while the old one may.
static void put_durable(struct node *node, struct op *op)
{
    struct put *put = (struct put *)op;
    bool counts = takeover_acknowledges(node, put->poll.key.shard);

    count_answer(node, put, node->settings.self.id, counts ? 0 : ERR_AGAIN);
}

// ---- 5. reply -----------------------------------------------------------------------------------

static void put_succeed(struct node *node, struct put *put)
{
    struct poll *poll = &put->poll;
    struct reply *reply = reply_new(node, poll->op.method);

    check(put->state == PUT_REPLICATING && put->dot.actor && put->dot.counter);
    if (method_rows[reply->method].result == RESULT_KV) {
        reply->kv.acks = quorum_count(&poll->quorum);
        reply->fallbacks = reply->kv.acks - quorum_owner_count(&poll->quorum);
        reply->kv.w = poll->quorum.needed;
        reply->kv.dot = put->dot;
        reply->kv.token = arena_copy(&node->arena, buffer_slice(&put->token));
    }
    trace(poll, "quorum met: %" PRIu32 " of %u acknowledged", quorum_count(&poll->quorum),
          poll->quorum.needed);
    reply_explain(node, poll, reply);
    histogram_add(&node->put_us, op_age_us(node, &poll->op));
    put->replying(node, put, reply);
    reply_outcome(node, &poll->op, reply);
    poll_end(node, poll);
}

void put_fail(struct node *node, struct put *put, int err, const char *text)
{
    struct reply *reply = reply_failure(node, &put->poll, err, text);

    // A failure does not undo an applied write, so its outcome is then unknown.
    check(put->state == PUT_PREPARING || err == ERR_TIMEOUT);
    if (method_rows[reply->method].result == RESULT_KV) {
        reply->kv.dot = put->dot;
        reply->kv.token = arena_copy(&node->arena, buffer_slice(&put->token));
    }
    put->replying(node, put, reply);
    reply_of_key(node, reply, &put->poll.key);
    reply_send(node, &put->poll.op.origin, reply);
    poll_end(node, &put->poll);
}

static void put_give_up(struct node *node, struct op *op)
{
    struct put *put = (struct put *)op;

    put_fail(node, put, ERR_TIMEOUT, reply_shortfall(node, &put->poll, ERR_TIMEOUT));
}

// Decides after each answer or lost connection.
static void put_settle(struct node *node, struct op *op)
{
    struct put *put = (struct put *)op;

    check(put->state == PUT_REPLICATING);
    switch (poll_verdict(node, &put->poll)) {
    case QUORUM_WAIT:
        if (put->poll.sloppy && put->poll.quorum.failed)
            replace_failed(node, put, &(struct message){0});
        break;
    case QUORUM_MET:
        if (deadline_is_suspect(node, &op->origin, put->expires_ms)) // the machine was suspended
            put_fail(node, put, ERR_TIMEOUT, clocks_suspect_text);
        else if (!(node->rerouted_until_us || node->avoided_until_us) || !put_lingers(node, put))
            put_succeed(node, put);
        break;
    case QUORUM_IMPOSSIBLE:
        put_give_up(node, op);
        break;
    }
}

static void put_timer(struct node *node, struct op *op)
{
    if (quorum_verdict(&((struct poll *)op)->quorum) == QUORUM_MET) // see put_lingers
        put_settle(node, op);
    else
        put_look(node, op);
}

static const struct op_form put_form = {
    .kind = OP_PUT,
    .size = sizeof(struct put),
    .buffers = {offsetof(struct put, token), offsetof(struct put, delta)},
    .answers = {MESSAGE_APPLIED},
    .answered = put_answered,
    .durable = put_durable,
    .peer_gone = poll_peer_gone, // fails that replica, and calls `settle`
    .settle = put_settle,
    .look = put_timer, // retries busy replicas, and gives late ones a fallback node
    .renewed = put_owners_changed,
    .timed_out = put_give_up,
};
