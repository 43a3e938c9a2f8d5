// SPDX-License-Identifier: Apache-2.0
// The coordinator of a quorum read (DeCandia et al., "Dynamo", SOSP 2007, sections 4.5 and 5).
// A get takes the cheapest of three paths that satisfies its R:
//
//   local       R=1   The local replica answers at once.
//   confirmed   R=2   Another owner confirms, by a checksum, that it has the same versions.
//   merged      any   R replicas send their versions, which are merged.
//
// A healthy default get is confirmed. If that owner differs, fails or is late, the get is merged:
//
//                    R answers: merge, repair, reply              no answer is outstanding
//   ──▶ GATHERING ───────────────────────────────────▶ REPAIRING ──────────────────────────▶ end
//        │  ▲  │                                         │  ▲
//        │  │  └─ too many fail ──▶ UNAVAILABLE          └──┘ a late answer: merge, repair
//        ▼  │     the time is up ──▶ TIMEOUT
//    AWAITING_TIME: rarely, a node cannot tell yet whether the TTL of a value has ended
//
// Unlike Dynamo, a get asks only R replicas, and then one more for each that fails or is late. When
// no owner is left, a sloppy get asks fallback nodes. They count towards R, but not towards PR.
// Other reads reuse the merged path through the hooks of struct get_kind.
#include "node/core/read/get.h"

#include "node/core/quorum/answer.h"
#include "node/core/quorum/guest.h"
#include "node/core/quorum/pool.h"
#include "node/core/quorum/read_repair.h"
#include "node/core/read/ask.h"
#include "node/core/read/at_hand.h"
#include "node/core/read/get_hedge.h"
#include "node/core/read/get_reply.h"
#include "node/core/read/recovery.h"
#include "node/core/read/state.h"
#include "node/core/runtime/operation.h"
#include "node/core/time/api.h"

#include <inttypes.h>

enum { TIME_CHECK_US = 10000 };

static const struct op_form get_form;
static const struct get_kind client_get = {.deliver = get_reply_merged, .fail = get_reply_error};
static confirm_failed get_unconfirmed;
static void merge_quorum(struct node *node, struct get *get);
static void merge_late(struct node *node, struct get *get);
static void await_late(struct node *node, struct get *get, const struct object *merged);

// ---- 1. choose the path -------------------------------------------------------------------------

// Pipelined gets make the same choice for a whole batch (get_batch.c).
void get_start(struct node *node, const struct origin *origin, const struct request *request,
               const struct key *key, const struct get_options *options)
{
    struct confirm_run run = {request, options->properties, .ranks = options->ranks};
    uint32_t r = get_fast_replicas(request, options->wanted);
    struct at_hand local;
    struct get *get;

    // The first two paths need a local replica that is complete and has the key's writes on disk.
    if (r == 1 && at_hand_read(node, key, &local)) {
        get_reply_local(node, origin, key, &local, options->properties);
        return;
    }
    if (r == 2 && get_confirmed(node, &run, origin, key))
        return;
    get = get_new(node, &client_get, origin, key, request->timeout_ms);
    get_set_request(node, get, request, options->properties);
    get_gather(node, get, options->wanted[0], options->wanted[1]);
}

// If the two replicas agree, confirm.c replies with the local versions.
bool get_confirmed(struct node *node, struct confirm_run *run, const struct origin *origin,
                   const struct key *key)
{
    return confirm_start(node, run, origin, key, get_unconfirmed);
}

// Continues on the merged path. An owner that differs has sent its versions as the first answer.
static void get_unconfirmed(struct node *node, const struct origin *origin,
                            const struct request *request, const struct key *key,
                            const struct get_known *known)
{
    struct get *get = get_new(node, &client_get, origin, key, request->timeout_ms);
    struct poll *poll = &get->poll;
    uint64_t id = poll->op.id;
    uint32_t wanted[2];
    int next;

    get_set_request(node, get, request, known->properties);
    poll_levels(node, poll, wanted);
    poll_begin(node, poll, wanted[0], wanted[1]);
    answer_adopt(node, poll, known->owner, known->asked_us, known->object);
    hedge_schedule(node, poll);
    get_settle(node, &poll->op);
    if (known->is_late && op_find(node, id) && (next = ask_next(node, poll)) >= 0) {
        hedge_ask(node, get, (uint32_t)next);
        get_settle(node, &poll->op);
    }
}

// ---- 2. gather R answers ------------------------------------------------------------------------

struct get *get_new(struct node *node, const struct get_kind *kind, const struct origin *origin,
                    const struct key *key, uint32_t timeout_ms)
{
    struct get *get = (struct get *)poll_new(node, &get_form, origin, METHOD_GET, timeout_ms);

    get->kind = kind;
    get->state = GET_GATHERING;
    get->poll.key = op_copy_key(node, &get->poll.op, key);
    return get;
}

void get_set_request(const struct node *node, struct get *get, const struct request *request,
                     const struct bucket_properties *properties)
{
    get->poll.op.method = request->method;
    get->poll.explain = request->explain;
    get->poll.levels[0] = request->r;
    get->poll.levels[1] = request->pr;
    get->poll.properties = *properties;
    get->poll.sloppy = guests_allowed(node, request->strict || properties->strict);
}

void get_gather(struct node *node, struct get *get, uint32_t r, uint32_t pr)
{
    struct poll *poll = &get->poll;

    check(get->state == GET_GATHERING);
    poll_begin(node, poll, r, pr); // an owner that is known to be down counts as failed
    trace(poll, "get of shard %" PRIu32 ": r %u, pr %u of %" PRIu32 " replicas", poll->key.shard,
          poll->quorum.needed, poll->quorum.needed_owners, poll->owner_count);
    if (poll_verdict(node, poll) == QUORUM_WAIT) {
        hedge_schedule(node, poll);
        hedge_earn(&node->get_hedge);
    }
    get_settle(node, &poll->op);
}

// Decides at the start, and after each answer or lost connection.
void get_settle(struct node *node, struct op *op)
{
    struct get *get = (struct get *)op;
    enum quorum_verdict verdict;

    if (get->state == GET_AWAITING_REST && !answers_outstanding(&get->poll))
        get->state = GET_GATHERING;
    if (get->state != GET_GATHERING) {
        if (get->state == GET_REPAIRING)
            merge_late(node, get);
        return;
    }
    if (get->kind->ask)
        get->kind->ask(node, get);
    else
        ask_enough(node, get); // the local replica, then the fastest owners, then fallback nodes
    verdict = poll_verdict(node, &get->poll);
    if (verdict == QUORUM_IMPOSSIBLE && !(get->kind->retries && get->kind->retries(node, get)))
        get_fail(node, get, ERR_UNAVAILABLE);
    else if (verdict != QUORUM_MET || node->reads->hooks.awaits_local(node, &get->poll) ||
             (get->recovery == RECOVERY_NEEDED && recovery_await(node, get)))
        return;
    else if (get->kind->complete)
        get->kind->complete(node, get);
    else
        merge_quorum(node, get);
}

static void get_answered(struct node *node, struct op *op, uint64_t from,
                         const struct message *message)
{
    if (answer_receive(node, (struct get *)op, from, message))
        get_settle(node, op);
}

// The local answer counts only when it is on disk, so a read shows nothing that a crash can undo.
static void get_durable(struct node *node, struct op *op)
{
    struct poll *poll = (struct poll *)op;
    int rank = poll_rank(poll, node->settings.self.id);

    if (rank < 0 || poll->answers[rank].state != ANSWER_WAITING)
        return;
    answer_came(node, poll, (uint32_t)rank);
    get_settle(node, op);
}

// An answer is late, so the get asks another owner or, much later, a fallback node.
static void get_timer(struct node *node, struct op *op)
{
    struct get *get = (struct get *)op;
    int next = ask_next(node, &get->poll);

    if (get->state == GET_AWAITING_REST) {
        get->state = GET_GATHERING;
        get_settle(node, op);
    } else if (get->state != GET_GATHERING) {
        if (get->state == GET_AWAITING_TIME && !get_await_time(node, get))
            get_restart(node, op);
    } else if (get->kind->hedge) {
        get->kind->hedge(node, get, next);
    } else if (hedge_is_due(node, &get->poll) &&
               hedge_read(node, get, next, ask_busy(node, get), 0)) {
        get_settle(node, op);
    }
}

// Answers from two sets of owners must not be added up, so rebalancing also restarts a get.
void get_restart(struct node *node, struct op *op)
{
    struct get *get = (struct get *)op;

    if (get->state == GET_REPAIRING) {
        poll_end(node, &get->poll);
        return;
    }
    poll_renew(node, &get->poll);
    hedge_schedule(node, &get->poll);
    get_settle(node, op);
}

// ---- 3. merge, repair and reply -----------------------------------------------------------------

// The merge drops each version that another answer's context covers but no longer holds. Concurrent
// versions remain as siblings.
static void merge_quorum(struct node *node, struct get *get)
{
    struct poll *poll = &get->poll;
    struct object borrowed, merged;

    check(get->state == GET_GATHERING && quorum_verdict(&poll->quorum) == QUORUM_MET);
    get->is_unanimous = answers_merge(node, poll, &borrowed);
    object_copy(&node->arena, &borrowed, &merged); // the reply outlives the answers
    if (get_may_have_expired(node, get, &merged) && get_await_time(node, get))
        return;
    trace(poll, "quorum met: %" PRIu32 " of %u answered, %" PRIu32 " version(s) after the merge",
          quorum_count(&poll->quorum), poll->quorum.needed, merged.count);
    // Read repair: each owner whose answer was stale is sent the merge. The reply does not wait for
    // that. Fallback nodes are not repaired, and owners that were not asked rely on anti-entropy.
    if (!get->is_unanimous)
        answers_repair(node, poll, &merged);
    get->kind->deliver(node, get, &merged);
    await_late(node, get, &merged);
}

// A node that has just started expires nothing until it knows the cluster's time. A get waits for
// that for up to half of its timeout, and then restarts.
bool get_await_time(struct node *node, struct get *get)
{
    struct op *op = &get->poll.op;
    bool waits = clocks_wait(node) && op_age_us(node, op) < op_time_us(op) / 2;

    check(get->state != GET_REPAIRING);
    get->state = waits ? GET_AWAITING_TIME : GET_GATHERING;
    if (waits) {
        clocks_hurry(node);
        op_look_at(node, op, node->now_us + TIME_CHECK_US);
    }
    return waits;
}

void get_fail(struct node *node, struct get *get, int err)
{
    check(get->state != GET_REPAIRING);
    get->kind->fail(node, get, err);
    poll_end(node, &get->poll);
}

// ---- 4. repair the replicas that answer late ----------------------------------------------------

static void await_late(struct node *node, struct get *get, const struct object *merged)
{
    struct poll *poll = &get->poll;

    if (!answers_outstanding(poll)) {
        poll_end(node, poll);
        return;
    }
    get->merged.size = 0;
    object_encode(merged, &get->merged);
    op_account(node, &poll->op, get->merged.size);
    if (get->state == GET_GATHERING) {
        get->state = GET_REPAIRING;
        op_expire_at(node, &poll->op, node->now_us + LINGER_US);
        op_origin_done(node, &poll->op);
    }
}

// A late answer may be stale, or show that the earlier ones were. The client is not told.
static void merge_late(struct node *node, struct get *get)
{
    struct poll *poll = &get->poll;
    struct reader reader = reader_of(arena_copy(&node->arena, buffer_slice(&get->merged)));
    struct object merged, borrowed, answer;

    check(get->state == GET_REPAIRING);
    check(object_decode(&reader, &node->arena, &merged) == 0);
    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        if (poll->answers[rank].state != ANSWER_OK)
            continue;
        answer_decode(node, &poll->answers[rank], &borrowed);
        object_copy(&node->arena, &borrowed, &answer);
        answer_merge_into(node, &merged, &answer);
    }
    answers_repair(node, poll, &merged);
    await_late(node, get, &merged);
}

static void get_timed_out(struct node *node, struct op *op)
{
    struct get *get = (struct get *)op;

    if (get->state == GET_REPAIRING)
        poll_end(node, &get->poll);
    else
        get_fail(node, get, ERR_TIMEOUT);
}

static const struct op_form get_form = {
    .kind = OP_GET,
    .size = sizeof(struct get),
    .buffers = {offsetof(struct get, merged), offsetof(struct get, saved)},
    .answers = {MESSAGE_OBJECT, MESSAGE_RANGED, MESSAGE_TALLIED, MESSAGE_DIFFED, MESSAGE_FORWARDED},
    .answered = get_answered,
    .durable = get_durable,
    .peer_gone = poll_peer_gone, // fails that replica, and calls `settle`
    .settle = get_settle,
    .look = get_timer,
    .renewed = get_restart,
    .timed_out = get_timed_out,
};
