// SPDX-License-Identifier: Apache-2.0
// The coordinator of a read. Asks r replicas, the own one first; one more when an answer takes
// longer than most do (hedge.h); another one for each that fails, and where no owner is left to ask
// one that stands in (guest.c). Merges what it got, replies at r answers, repairs the owners that
// it saw behind, and stays to repair those that answer late.
#include "node/core/kv/get.h"

#include "node/core/kv/api.h"
#include "node/core/kv/ask.h"
#include "node/core/kv/lease.h"
#include "node/core/kv/lock.h"
#include "node/core/quorum/answer.h"
#include "node/core/quorum/deadlines.h"
#include "node/core/quorum/guest.h"
#include "node/core/quorum/poll.h"
#include "node/core/quorum/poll_reply.h"
#include "node/core/quorum/pool.h"
#include "node/core/quorum/read_repair.h"
#include "node/core/runtime/disk_watch.h"
#include "node/core/runtime/memory.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/park.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/release.h"
#include "node/core/runtime/reply.h"
#include "node/core/runtime/send.h"
#include "node/core/runtime/wait.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/first.h"
#include "node/core/shard/takeover.h"
#include "node/core/time/api.h"
#include "node/core/types/api.h"

#include <inttypes.h>

enum {
    TIME_LOOK_US = 10000,
    IMPATIENT_US = 250000,
    RECENT_US = 200000, // an owner that was heard within this time is responding
    SILENT_US = 20000   // whoever has said nothing for so long is asked past freely
};

struct get {
    struct poll poll;
    bool replied;          // it stays for late answers
    bool may_leave_region; // if no replica in it can answer
    bool is_impatient;     // see struct internal_read
    bool is_refresh;       // likewise
    bool skips_stalled;    // likewise
    bool probes;           // likewise
    bool awaits_time;      // see time_await
    struct buffer merged;  // what was replied, for those
    get_fetched *fetched;  // of the node itself: who wants it
    get_followed *follow;  // a write rests on it
    struct buffer write;   // struct request of that; or the question of an ordered read
};

static const struct op_form get_form; // at the end of this file

// ---- replying -----------------------------------------------------------------------------------

static void object_to_arena(struct node *node, struct object *object)
{
    struct object copy;

    object_copy(&node->arena, object, &copy);
    *object = copy;
}

// After the reply: store what was merged, or end. The coordinator waits a little for late answers
// and repairs by them, too (Dynamo, section 5).
static void linger_or_end(struct node *node, struct get *get, const struct object *merged)
{
    struct poll *poll = &get->poll;
    bool waiting = false;

    for (uint32_t rank = 0; rank < poll->answer_count; rank++)
        waiting |= poll->answers[rank].state == ANSWER_WAITING && !poll->answers[rank].busy;
    if (!waiting) {
        poll_end(node, poll);
        return;
    }
    get->merged.size = 0;
    object_encode(merged, &get->merged);
    op_account(node, &poll->op, get->merged.size);
    if (!get->replied)
        op_expire_at(node, &poll->op, node->now_us + LINGER_US);
    op_origin_done(node, &poll->op);
    get->replied = true;
}

static void follow(struct node *node, struct get *get, const struct object *merged)
{
    struct request request;

    memcpy(&request, get->write.data, sizeof request);
    request = request_again(node, &get->poll.op, &request);
    get->follow(node, &get->poll, &request, merged);
}

static void get_renewed(struct node *node, struct op *op);

// A node that has just started expires nothing, so a read that might show an expired value waits
// for the members' clocks, and then begins again. Returns false after half of the read's time.
static bool time_await(struct node *node, struct get *get)
{
    struct op *op = &get->poll.op;

    get->awaits_time = clocks_wait(node) && op_age_us(node, op) < op_time_us(op) / 2;
    if (get->awaits_time) {
        clocks_hurry(node);
        op_look_at(node, op, node->now_us + TIME_LOOK_US);
    }
    return get->awaits_time;
}

static bool items_may_have_expired(const struct node *node, const struct reply *reply)
{
    for (uint32_t i = 0; i < reply->scan.item_count; i++) {
        if (clocks_doubt(node, reply->scan.items[i].versions, reply->scan.items[i].version_count))
            return true;
    }
    return false;
}

static void mark_fallback_only(struct node *node, const struct poll *poll, struct reply *reply)
{
    reply->fallback_only = quorum_owner_count(&poll->quorum) == 0;
    node->counts.fallback_reads += reply->fallback_only;
}

static void group_reply(struct node *node, struct get *get)
{
    struct poll *poll = &get->poll;
    struct reply *reply = reply_new(node, METHOD_GROUP);

    if (get->fetched) {
        get->fetched(node, poll, 0, NULL);
        poll_end(node, poll);
        return;
    }
    if (poll->range.omits && !deadlines_confirm_omissions(node, poll)) {
        poll->range.omits = false;
        get_renewed(node, &poll->op);
        return;
    }
    if (poll->range.question.size ? !ordered_merge(node, poll, &get->write, reply)
                                  : lock_read_has_gap(node, poll)) {
        get_renewed(node, &poll->op);
        return;
    }
    if (poll->counts) {
        tally_merge(node, poll, reply);
    } else if (!poll->range.question.size && !range_merge(node, poll, node->expiry_ms, reply)) {
        poll->range.distinct = poll->range.omits = false;
        get_renewed(node, &poll->op);
        return;
    }
    if ((poll->counts || items_may_have_expired(node, reply)) && time_await(node, get))
        return;
    mark_fallback_only(node, poll, reply);
    reply_outcome(node, &poll->op, reply);
    poll_end(node, poll);
}

// The answers have contexts without their versions, so a read repair would delete the key.
static void clocks_reply(struct node *node, struct get *get)
{
    struct object merged;

    (void)answers_merge(node, &get->poll, &merged);
    merged.count = 0; // release 0.5 sends its versions all the same
    get->fetched(node, &get->poll, 0, &merged);
    poll_end(node, &get->poll);
}

static void get_reply(struct node *node, struct get *get)
{
    struct poll *poll = &get->poll;
    struct reply *reply = reply_new(node, METHOD_GET);
    struct object merged, dated;

    check(quorum_verdict(&poll->quorum) == QUORUM_MET && !get->replied);
    if (poll->range.items_max || poll->counts) {
        group_reply(node, get);
        return;
    }
    reply->kv.unanimous = answers_merge(node, poll, &merged);
    object_to_arena(node, &merged);
    dated = deadlines_of_read(node, poll, &merged);
    if (!get->fetched && clocks_doubt(node, dated.versions, dated.count) && time_await(node, get))
        return;
    reply->kv.replies = quorum_count(&poll->quorum);
    reply->kv.r = poll->quorum.needed;
    trace(poll, "quorum met: %" PRIu32 " of %u answered, %" PRIu32 " version(s) after the merge",
          reply->kv.replies, poll->quorum.needed, merged.count);
    if (!reply->kv.unanimous)
        answers_repair(node, poll, &merged);
    if (get->fetched) {
        get->fetched(node, poll, 0, &merged);
    } else if (get->follow) {
        follow(node, get, &merged);
    } else {
        reply_versions(node, reply, &poll->key, &dated, poll->properties.conflict);
        trace_winner(poll, reply, &merged);
        reply->kv.token = context_token(node, poll->key.bucket, poll->key.key, &merged.rest);
        mark_fallback_only(node, poll, reply);
        reply_explain(node, poll, reply);
        histogram_add(&node->get_us, op_age_us(node, &poll->op));
        reply_outcome(node, &poll->op, reply);
    }
    linger_or_end(node, get, &merged);
}

static void get_fail(struct node *node, struct get *get, int err)
{
    struct poll *poll = &get->poll;

    if (get->fetched)
        get->fetched(node, poll, err, NULL);
    else
        reply_send(node, &poll->op.origin,
                   reply_failure(node, poll, get->follow ? ERR_UNAVAILABLE : err,
                                 reply_shortfall(node, poll, err)));
    poll_end(node, poll);
}

// An answer that came after the reply: repair whoever it shows behind.
static void get_late(struct node *node, struct get *get)
{
    struct poll *poll = &get->poll;
    struct reader reader = reader_of(arena_copy(&node->arena, buffer_slice(&get->merged)));
    struct object merged;

    check(object_decode(&reader, &node->arena, &merged) == 0);
    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        struct object late;

        if (poll->answers[rank].state != ANSWER_OK)
            continue;
        answer_decode(node, &poll->answers[rank], &late);
        object_to_arena(node, &late);
        answer_merge_into(node, &merged, &late);
    }
    answers_repair(node, poll, &merged);
    linger_or_end(node, get, &merged);
}

// ---- asking -------------------------------------------------------------------------------------

// Whether an owner has nothing to tell for now, and nobody knows for how long: it is away, does not
// answer reads yet, or its record is damaged.
static bool answer_is_missing(const struct answer *answer)
{
    return answer->err == ERR_CLOSED || answer->err == ERR_NOT_SERVING ||
           answer->err == ERR_DAMAGED;
}

// What the system itself reads must be had where anybody has it: such owners are done without.
static void internal_make_do(struct node *node, struct get *get)
{
    struct poll *poll = &get->poll;
    uint32_t left = 0;

    if (!get->fetched || poll->range.items_max || poll_verdict(node, poll) != QUORUM_IMPOSSIBLE)
        return;
    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        const struct answer *answer = &poll->answers[rank];

        if (answer->state != ANSWER_FAILED)
            left += 1;
        else if (!answer_is_missing(answer))
            return;
    }
    if (left)
        poll->quorum.needed = (uint8_t)left;
}

static bool region_leave(struct node *node, struct get *get)
{
    if (!get->poll.quorum.remote || poll_verdict(node, &get->poll) != QUORUM_IMPOSSIBLE)
        return false;
    get->poll.levels[0] = LEVEL_QUORUM;
    poll_renew(node, &get->poll);
    op_look_at(node, &get->poll.op, node->now_us + node->get_hedge.delay_us);
    return true;
}

static void settle(struct node *node, struct get *get)
{
    struct poll *poll = &get->poll;

    if (get->replied) {
        get_late(node, get);
        return;
    }
    if (get->awaits_time)
        return;
    do {
        internal_make_do(node, get);
        if (poll_verdict(node, poll) == QUORUM_WAIT)
            ask_enough(node, poll);
        internal_make_do(node, get);
    } while (get->may_leave_region && region_leave(node, get));
    switch (poll_verdict(node, poll)) {
    case QUORUM_MET:
        if (poll->is_clock_only)
            clocks_reply(node, get);
        else if (!lock_awaits_local(node, poll))
            get_reply(node, get);
        break;
    case QUORUM_IMPOSSIBLE:
        get_fail(node, get, ERR_UNAVAILABLE);
        break;
    case QUORUM_WAIT:
        break;
    }
}

static void get_settle(struct node *node, struct op *op)
{
    settle(node, (struct get *)op);
}

static void get_answered(struct node *node, struct op *op, uint64_t from,
                         const struct message *message)
{
    struct poll *poll = (struct poll *)op;
    int found = poll_rank(poll, from);
    uint32_t rank = found < 0 ? 0 : (uint32_t)found;
    struct answer *answer = &poll->answers[rank];

    if (found < 0 || answer->state == ANSWER_OK || answer->state == ANSWER_UNASKED ||
        message->kind != answer_kind(poll))
        return;
    if (!message->err && op->origin.kind != ORIGIN_NONE &&
        !memory_admits_answer(node, op, message->payload.size)) {
        reply_error(
            node, &op->origin, op->method, ERR_OVERLOADED,
            "no memory for the values now (memory-max): nothing was done; retry with backoff");
        poll_end(node, poll);
        return;
    }
    if (message->err) {
        trace(poll, "%s: %s", node_name_of(node, from), err_code(message->err));
        if (answer->state == ANSWER_WAITING && answer_is_soon(node, from, message->err) &&
            !((struct get *)op)->replied)
            answer_later(node, poll, answer, message->err);
        else
            answer_fail(poll, rank, message->err);
    } else if (!answer_is_partial(node, poll, answer, message->payload)) {
        answer_keep(node, poll, rank, message->payload);
        answer_came(node, poll, rank);
        peer_read_answered(node, from, answer->asked_us);
    }
    get_settle(node, op);
}

static void get_durable(struct node *node, struct op *op)
{
    struct poll *poll = (struct poll *)op;
    int rank = poll_rank(poll, node->settings.self.id);

    if (rank < 0 || poll->answers[rank].state != ANSWER_WAITING)
        return;
    answer_came(node, poll, (uint32_t)rank);
    get_settle(node, op);
}

static bool is_only_owner_left(const struct poll *poll, uint32_t rank)
{
    return (poll->quorum.owners & ~poll->quorum.failed) == 1u << rank;
}

// Others stand in for owners that are merely slow only after a good part of the request's time, and
// only for those that say nothing at all: a read that counted an empty guest for an owner that is
// about to answer would miss writes without need. The only owner left is not replaced until it has
// failed, or one slow link would make existing keys look missing.
static void hedge_by_guests(struct node *node, struct poll *poll)
{
    uint64_t patience_us = op_time_us(&poll->op) / HEDGE_PATIENCE_PART;
    uint64_t due_us = poll->op.started_us + patience_us;
    uint32_t count = poll->answer_count;
    int guest;

    if (!poll->sloppy)
        return;
    if (node->now_us < due_us) {
        op_look_at(node, &poll->op, due_us);
        return;
    }
    op_look_at(node, &poll->op, node->now_us + patience_us);
    for (uint32_t rank = 0; rank < count; rank++) {
        struct answer *answer = &poll->answers[rank];

        if (answer->state != ANSWER_WAITING || answer->replaced || is_only_owner_left(poll, rank) ||
            !answer_is_replaceable(node, poll, rank) ||
            !peer_is_silent(node, answer->node, patience_us / 2))
            continue;
        guest = guest_take(node, poll);
        if (guest < 0)
            break;
        answer->replaced = true;
        trace(poll, "%s does not answer: using fallback node %s", node_name_of(node, answer->node),
              node_name_of(node, poll->answers[guest].node));
        ask(node, poll, (uint32_t)guest);
    }
    get_settle(node, &poll->op);
}

// A node whose disk hangs is not silent, and takes a second to notice. Reads cannot wait that long.
static bool credit_pays(struct node *node, const struct op *op)
{
    enum { FREE_US = 400000 };

    if (op_age_us(node, op) >= FREE_US && op_age_us(node, op) >= node->get_hedge.usual_us)
        return true;
    if (!hedge_is_earned(&node->get_hedge))
        return false;
    hedge_pay(&node->get_hedge);
    return true;
}

bool get_pay_hedge(struct node *node, const struct op *op, uint64_t late)
{
    return peer_is_silent(node, late, SILENT_US) || disk_is_stalled(node, late) ||
           credit_pays(node, op);
}

// Pays for a question that should not be needed; false when that must wait.
static bool hedge_is_paid(struct node *node, const struct poll *poll)
{
    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        uint64_t id = poll->answers[rank].node;

        if (poll->answers[rank].state == ANSWER_WAITING &&
            (disk_is_stalled(node, id) ||
             (id != node->settings.self.id && peer_is_silent(node, id, SILENT_US))))
            return true;
    }
    return credit_pays(node, &poll->op);
}

static void hedge_ask(struct node *node, struct poll *poll, uint32_t rank)
{
    node->counts.hedges += 1;
    poll->answers[rank].hedge = true;
    trace(poll, "hedge: no quorum after %" PRIu64 " us", op_age_us(node, &poll->op));
    ask(node, poll, rank);
    get_settle(node, &poll->op);
}

// Those whose place was changing hands; false when there were none.
static bool busy_ask(struct node *node, struct poll *poll)
{
    bool any = false;

    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        if (!poll->answers[rank].busy)
            continue;
        any = true;
        ask(node, poll, rank);
    }
    return any;
}

// When the first of the awaited answers is late, if all must come from far peers; else 0.
static uint64_t far_late_us(const struct node *node, const struct poll *poll)
{
    uint64_t first_us = 0;

    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        const struct answer *answer = &poll->answers[rank];
        uint64_t distance_us = peer_distance_us(node, answer->node);
        uint64_t late_us = answer->asked_us + distance_us + node->get_hedge.delay_us;

        if (answer->state != ANSWER_WAITING)
            continue;
        if (answer->busy || !distance_us)
            return 0;
        if (!first_us || late_us < first_us)
            first_us = late_us;
    }
    return first_us;
}

// Probes the other owners, and returns whether one of them has answered or is answering.
static bool other_owner_responds(struct node *node, const struct poll *poll, uint32_t silent)
{
    bool responds = false;

    for (uint32_t rank = 0; rank < poll->owner_count; rank++) {
        const struct answer *answer = &poll->answers[rank];

        if (rank == silent || !node_reachable(node, answer->node))
            continue;
        coordinator_probe(node, answer->node);
        responds |= answer->state == ANSWER_OK || !peer_is_silent(node, answer->node, RECENT_US);
    }
    return responds;
}

// The node that has forwarded a request may already have waited for the same silent owner, and the
// client must not wait that long twice. After RECENT_US, only responses during this read count.
static bool delays_forwarded(const struct node *node, const struct op *op)
{
    return op_age_us(node, op) >= RECENT_US && parked_any_forwarded(op);
}

// A read of the node's own in its region treats a silent owner as one that is down, if another
// owner can take its place. Returns whether it has done so, and has therefore settled.
static bool region_is_silent(struct node *node, struct get *get)
{
    struct poll *poll = &get->poll;

    if (!get->may_leave_region || !poll->quorum.remote || !op_left_us(node, &poll->op))
        return false;
    op_look_at(node, &poll->op, node->now_us + FORWARD_LOOK_US);
    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        const struct answer *answer = &poll->answers[rank];

        if (answer->state != ANSWER_WAITING || op_age_us(node, &poll->op) < FORWARD_LOOK_US)
            continue;
        coordinator_probe(node, answer->node);
        if (peer_is_overdue(node, answer->node, COORDINATOR_LATE_US) &&
            other_owner_responds(node, poll, rank) &&
            (peer_is_stuck(node, answer->node) || delays_forwarded(node, &poll->op))) {
            answer_fail(poll, rank, ERR_CLOSED);
            settle(node, get);
            return true;
        }
    }
    return false;
}

// Requests for all shards may wait for a refresh, so it soon treats an owner as down if its handoff
// is slow or its disk is stalled. Other reads of properties skip only the last owner, and only if
// they have another source. Returns whether it has skipped any, and has therefore settled.
static bool refresh_skips_owners(struct node *node, struct get *get)
{
    struct poll *poll = &get->poll;
    bool is_last =
        __builtin_popcount(poll->quorum.all & ~poll->quorum.ok & ~poll->quorum.failed) == 1;
    bool may_skip = poll->quorum.ok ? get->is_refresh || (is_last && !get->is_impatient)
                                    : is_last && (get->is_refresh || get->is_impatient);
    bool skips = false;

    if (!get->skips_stalled || op_age_us(node, &poll->op) <= IMPATIENT_US ||
        !op_left_us(node, &poll->op))
        return false;
    op_look_at(node, &poll->op, node->now_us + FORWARD_LOOK_US);
    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        const struct answer *answer = &poll->answers[rank];

        if (answer->state == ANSWER_WAITING &&
            ((answer->busy && get->is_refresh) ||
             (may_skip && disk_is_stalled(node, answer->node)))) {
            answer_fail(poll, rank, ERR_NOT_SERVING);
            skips = true;
        }
    }
    if (skips)
        settle(node, get);
    return skips;
}

// Whether a healthy owner has answered, and all that can still answer have stalled disks.
static bool awaits_only_stalled(const struct node *node, const struct poll *poll)
{
    bool has_answer = false;

    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        const struct answer *answer = &poll->answers[rank];

        if (answer->state == ANSWER_FAILED || disk_is_stalled(node, answer->node))
            continue;
        if (answer->state != ANSWER_OK)
            return false;
        has_answer = true;
    }
    return has_answer;
}

// The write that follows a late read needs to know which owners and fallback nodes still respond.
static void members_probe(struct node *node, const struct poll *poll)
{
    for (uint32_t i = 0; i < members_count(node); i++) {
        uint64_t id = node->topology->members[i].id;
        int rank = poll_rank(poll, id);

        if (rank < 0 ? !member_is_remote(node, id) && node_reachable(node, id)
                     : poll->answers[rank].state == ANSWER_WAITING)
            coordinator_probe(node, id);
    }
}

static void get_look(struct node *node, struct op *op)
{
    struct get *get = (struct get *)op;
    struct poll *poll = &get->poll;
    uint64_t late_us = far_late_us(node, poll);
    int rank = ask_next(node, poll);
    bool busy, early;

    if (get->replied)
        return;
    if (get->awaits_time) {
        if (!time_await(node, get))
            get_renewed(node, op);
        return;
    }
    if (region_is_silent(node, get) || refresh_skips_owners(node, get))
        return;
    if (node->now_us < late_us) {
        op_look_at(node, op, late_us);
        return;
    }
    if (get->probes && op_age_us(node, op) >= COORDINATOR_LATE_US)
        members_probe(node, poll);
    // Those may go on saying "soon" while another one that was asked is silent.
    busy = busy_ask(node, poll);
    if (get->is_impatient && op_age_us(node, op) > IMPATIENT_US &&
        (busy || awaits_only_stalled(node, poll))) {
        get_fail(node, get, ERR_UNAVAILABLE);
        return;
    }
    early = busy && op_age_us(node, op) < node->get_hedge.delay_us;
    if (busy && (early || rank < 0 || !hedge_is_paid(node, poll))) {
        if (!op->look.item.place)
            op_look_at(node, op, node->now_us + node->get_hedge.delay_us);
        get_settle(node, op);
        return;
    }
    if ((get->is_impatient || get->skips_stalled || get->probes) && !op->look.item.place &&
        op_left_us(node, op))
        op_look_at(node, op, node->now_us + FORWARD_LOOK_US); // to check for stalls and silence
    if (rank < 0) {
        hedge_by_guests(node, poll);
        return;
    }
    if (!busy && !hedge_is_paid(node, poll)) {
        op_look_at(node, &poll->op, node->now_us + node->get_hedge.delay_us);
        return;
    }
    if (poll->sloppy)
        op_look_at(node, &poll->op, node->now_us + node->get_hedge.delay_us);
    hedge_ask(node, poll, (uint32_t)rank);
}

// ---- starting -----------------------------------------------------------------------------------

static struct get *get_new(struct node *node, const struct origin *origin, const struct key *key,
                           uint32_t timeout_ms)
{
    struct get *get = (struct get *)poll_new(node, &get_form, origin, METHOD_GET, timeout_ms);

    get->poll.key = op_copy_key(node, &get->poll.op, key);
    return get;
}

static struct get *get_of(struct node *node, const struct origin *origin,
                          const struct request *request, const struct key *key,
                          const struct bucket_properties *properties)
{
    struct get *get = get_new(node, origin, key, request->timeout_ms);

    get->poll.op.method = request->method;
    get->poll.explain = request->explain;
    get->poll.levels[0] = request->r;
    get->poll.levels[1] = request->pr;
    get->poll.properties = *properties;
    return get;
}

static void get_begin(struct node *node, struct get *get, uint32_t r, uint32_t pr)
{
    struct poll *poll = &get->poll;

    poll_begin(node, poll, r, pr);
    trace(poll, "get of shard %" PRIu32 ": r %" PRIu32 ", pr %" PRIu32 " of %" PRIu32 " replicas",
          poll->key.shard, (uint32_t)poll->quorum.needed, (uint32_t)poll->quorum.needed_owners,
          poll->owner_count);
    if (poll_verdict(node, poll) == QUORUM_WAIT) {
        op_look_at(node, &poll->op, node->now_us + node->get_hedge.delay_us);
        hedge_earn(&node->get_hedge);
    }
    settle(node, get);
}

void get_start_known(struct node *node, const struct origin *origin, const struct request *request,
                     const struct key *key, const struct get_known *known)
{
    struct get *get = get_of(node, origin, request, key, known->properties);
    struct poll *poll = &get->poll;
    uint64_t id = poll->op.id;
    uint32_t wanted[2]; // r, pr
    int rank;

    poll_levels(node, poll, wanted);
    poll->sloppy = guests_allowed(node, request->strict || known->properties->strict);
    poll_begin(node, poll, wanted[0], wanted[1]);
    rank = poll_rank(poll, known->owner);
    poll->first_asked = (uint8_t)(rank + 1);
    poll->begun_us = known->asked_us;
    if (known->object.size && rank >= 0 && poll->answers[rank].state == ANSWER_UNASKED) {
        answer_keep(node, poll, (uint32_t)rank, known->object);
        answer_came(node, poll, (uint32_t)rank);
    }
    op_look_at(node, &poll->op, node->now_us + node->get_hedge.delay_us);
    settle(node, get);
    rank = known->is_late && op_find(node, id) == &poll->op ? ask_next(node, poll) : -1;
    if (rank >= 0)
        hedge_ask(node, poll, (uint32_t)rank);
}

static void get_renewed(struct node *node, struct op *op)
{
    struct get *get = (struct get *)op;

    if (get->replied) { // the late answers that it waits for are of the owners before
        poll_end(node, (struct poll *)op);
        return;
    }
    poll_renew(node, &get->poll);
    op_look_at(node, op, node->now_us + node->get_hedge.delay_us);
    settle(node, get);
}

static struct range range_of(const struct node *node, const struct request *request)
{
    struct range range = {.items_max = request->list.items_max,
                          .has_after = request->list.after.size && !request_is_ordered(request)};

    // A Redis command that removes: one key under its lock, or all keys in a walk.
    range.lists_gone =
        request->lock.mode == LOCK_EXCLUSIVE || (request->lock.mode && !request->key.size);
    range.distinct = request->list.distinct && !range.lists_gone;
    range.omits = !range.lists_gone && cluster_runs(node, RELEASE_0_6);
    if (range.items_max == 0 || range.items_max > SCAN_ITEMS_MAX)
        range.items_max = SCAN_ITEMS_MAX;
    if (range.has_after)
        memcpy(range.after, request->list.after.data, TREE_KEY_SIZE);
    return range;
}

void get_start(struct node *node, const struct origin *origin, const struct request *request,
               const struct key *key, const struct get_levels *levels)
{
    const struct bucket_properties *properties = levels->properties;
    struct get *get = get_of(node, origin, request, key, properties);

    get->poll.sloppy = guests_allowed(node, request->strict || properties->strict);
    get->poll.counts = request->method == METHOD_GROUP && request->list.counts;
    if (request->method == METHOD_GROUP && !get->poll.counts)
        get->poll.range = range_of(node, request);
    if (request_is_ordered(request))
        ordered_begin(node, &get->poll, request, &get->write);
    get_begin(node, get, levels->wanted[0], levels->wanted[1]);
}

void get_start_first(struct node *node, const struct origin *origin, const struct request *request,
                     const struct key *key, const struct get_first *first)
{
    struct request write = *request;
    uint32_t wanted[2];
    const char *wrong = levels_resolve(node, 'r', (int[]){request->r, request->pr},
                                       (int[]){LEVEL_DEFAULT, LEVEL_DEFAULT}, wanted);
    struct get *get;

    if (wrong) {
        reply_error(node, origin, request->method, ERR_INVALID, wrong);
        return;
    }
    check(!request->write.value.size && !request->write.token.size);
    get = get_of(node, origin, request, key, first->properties);
    get->follow = first->follow;
    write.bucket = get->poll.key.bucket;
    write.key = get->poll.key.key;
    buffer_add(&get->write, &write, sizeof write);
    get_begin(node, get, wanted[0], wanted[1]);
}

// Whether the region's majority depends on an owner that may be unable to reply, because it has
// restarted or its disk is stalled.
static bool region_is_restarting(const struct node *node, uint32_t shard)
{
    uint64_t owners[REPLICAS_MAX];
    uint32_t count = owners_list(node, shard, owners), local = owners_local(node, shard);
    uint32_t restarting = 0;

    for (uint32_t rank = 0; rank < count; rank++)
        restarting |= (uint32_t)(owner_phase(node, shard, owners[rank]) == PEER_RESTARTING) << rank;
    return local & restarting && 2 * owners_reachable_among(node, shard, local & ~restarting) <=
                                     (uint32_t)__builtin_popcount(local);
}

// A quorum, or as many as there are, of owners: nobody stands in.
void get_start_internal(struct node *node, const struct key *key, struct internal_read read,
                        uint64_t *out_id)
{
    struct get *get = get_new(node, NULL, key, read.timeout_ms);
    uint32_t quorum = replicas_count(node) / 2 + 1;
    uint32_t reachable = owners_reachable(node, key->shard);

    if (reachable > 0 && reachable < quorum)
        quorum = reachable;
    if (read.may_leave_region && region_is_restarting(node, key->shard))
        read.is_local = false;
    get->fetched = read.fetched;
    get->may_leave_region = read.may_leave_region;
    get->is_impatient = read.is_impatient;
    get->is_refresh = read.is_refresh;
    get->skips_stalled = read.skips_stalled;
    get->probes = read.probes;
    get->poll.is_clock_only = read.is_clock_only;
    get->poll.levels[0] = read.is_local ? LEVEL_LOCAL : LEVEL_QUORUM;
    if (read.range) {
        get->poll.range = *read.range;
        get->poll.levels[0] = LEVEL_ALL;
        quorum = replicas_count(node);
    }
    *out_id = get->poll.op.id;
    get_begin(node, get, quorum, 0);
}

static void get_timed_out(struct node *node, struct op *op)
{
    if (((struct get *)op)->replied)
        poll_end(node, (struct poll *)op);
    else
        get_fail(node, (struct get *)op, ERR_TIMEOUT);
}

static const struct op_form get_form = {
    .kind = OP_GET,
    .size = sizeof(struct get),
    .buffers = {offsetof(struct get, merged), offsetof(struct get, write)},
    .answers = {MESSAGE_OBJECT, MESSAGE_RANGED, MESSAGE_TALLIED},
    .answered = get_answered,
    .peer_gone = poll_peer_gone,
    .settle = get_settle,
    .durable = get_durable,
    .look = get_look,
    .timed_out = get_timed_out,
    .renewed = get_renewed,
};
