// SPDX-License-Identifier: Apache-2.0
#include "node/core/read/internal.h"

#include "node/core/quorum/answer.h"
#include "node/core/quorum/guest.h"
#include "node/core/quorum/poll_reply.h"
#include "node/core/quorum/pool.h"
#include "node/core/read/ask.h"
#include "node/core/read/get.h"
#include "node/core/read/get_hedge.h"
#include "node/core/read/recovery.h"
#include "node/core/runtime/disk_watch.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/park.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/reply.h"
#include "node/core/shard/first.h"
#include "node/core/shard/silence.h"
#include "node/core/time/api.h"

enum {
    IMPATIENT_US = 250000,
    RECENT_US = 200000 // an owner that was heard within this time is responding
};

// ---- too few owners -----------------------------------------------------------------------------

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

    if (poll_verdict(node, poll) != QUORUM_IMPOSSIBLE)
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
    hedge_schedule(node, &get->poll);
    return true;
}

static void internal_ask(struct node *node, struct get *get)
{
    do {
        internal_make_do(node, get);
        ask_enough(node, get);
        internal_make_do(node, get);
    } while (get->internal.may_leave_region && region_leave(node, get));
}

// ---- late owners --------------------------------------------------------------------------------

// Probes the other owners, and returns whether one of them has answered or is answering.
static bool other_owner_responds(struct node *node, const struct poll *poll, uint32_t silent)
{
    bool responds = false;

    for (uint32_t rank = 0; rank < poll->owner_count; rank++) {
        const struct answer *answer = &poll->answers[rank];

        if (rank == silent || !node_reachable(node, answer->node))
            continue;
        coordinator_probe(node, answer->node);
        // An earlier message from another region does not show that the WAN still works.
        if (quorum_counts(&poll->quorum, rank) ||
            clocks_heard(node, answer->node, poll->op.started_us))
            responds |=
                answer->state == ANSWER_OK || !peer_is_silent(node, answer->node, RECENT_US);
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

    if (!get->internal.may_leave_region || !poll->quorum.remote || !op_left_us(node, &poll->op))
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
            get_settle(node, &poll->op);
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
    bool may_skip = poll->quorum.ok
                        ? get->internal.is_refresh || (is_last && !get->internal.is_impatient)
                        : is_last && (get->internal.is_refresh || get->internal.is_impatient);
    bool skips = false;

    if (!get->internal.skips_stalled || op_age_us(node, &poll->op) <= IMPATIENT_US ||
        !op_left_us(node, &poll->op))
        return false;
    op_look_at(node, &poll->op, node->now_us + FORWARD_LOOK_US);
    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        const struct answer *answer = &poll->answers[rank];

        if (answer->state == ANSWER_WAITING &&
            ((answer->busy && get->internal.is_refresh) ||
             (may_skip && disk_is_stalled(node, answer->node)))) {
            answer_fail(poll, rank, ERR_NOT_SERVING);
            skips = true;
        }
    }
    if (skips)
        get_settle(node, &poll->op);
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

static void internal_hedge(struct node *node, struct get *get, int next)
{
    const struct internal_read *read = &get->internal;
    struct poll *poll = &get->poll;
    bool watches_owners = read->is_impatient || read->skips_stalled || read->probes;
    uint64_t age_us = op_age_us(node, &poll->op);
    bool has_retried;

    if (region_is_silent(node, get) || refresh_skips_owners(node, get) || !hedge_is_due(node, poll))
        return;
    if (read->probes && age_us >= COORDINATOR_LATE_US)
        members_probe(node, poll);
    has_retried = ask_busy(node, get);
    if (read->is_impatient && age_us > IMPATIENT_US &&
        (has_retried || awaits_only_stalled(node, poll)))
        get_fail(node, get, ERR_UNAVAILABLE);
    else if (hedge_read(node, get, next, has_retried, watches_owners ? FORWARD_LOOK_US : 0))
        get_settle(node, &poll->op);
}

// ---- reads without a client ---------------------------------------------------------------------

static void internal_deliver(struct node *node, struct get *get, const struct object *merged)
{
    get->internal.fetched(node, &get->poll, 0, merged);
}

static void internal_fail(struct node *node, struct get *get, int err)
{
    get->internal.fetched(node, &get->poll, err, NULL);
}

// Clock-only answers have contexts without their versions, so a read repair would delete the key.
static void deliver_unrepaired(struct node *node, struct get *get)
{
    struct object merged;

    (void)answers_merge(node, &get->poll, &merged);
    if (get->internal.is_clock_only)
        merged.count = 0;
    get->internal.fetched(node, &get->poll, 0, &merged);
    poll_end(node, &get->poll);
}

static const struct get_kind record_kind = {.deliver = internal_deliver,
                                            .fail = internal_fail,
                                            .ignores_expiry = true,
                                            .ask = internal_ask,
                                            .hedge = internal_hedge};
static const struct get_kind clocks_kind = {.complete = deliver_unrepaired,
                                            .fail = internal_fail,
                                            .ask = internal_ask,
                                            .hedge = internal_hedge};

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
    const struct get_kind *kind = read.is_clock_only ? &clocks_kind : &record_kind;
    struct get *get = get_new(node, kind, NULL, key, read.timeout_ms);
    uint32_t quorum = replicas_count(node) / 2 + 1;
    uint32_t reachable = owners_reachable(node, key->shard);

    if (reachable > 0 && reachable < quorum)
        quorum = reachable;
    if (read.may_leave_region && region_is_restarting(node, key->shard))
        read.is_local = false;
    get->internal = read;
    get->recovery = read.recovery;
    get->poll.is_clock_only = read.is_clock_only;
    get->poll.levels[0] = read.is_local ? LEVEL_LOCAL : LEVEL_QUORUM;
    *out_id = get->poll.op.id;
    get_gather(node, get, quorum, 0);
}

void get_start_census(struct node *node, const struct key *key, get_fetched *fetched,
                      uint64_t *out_id)
{
    static const struct get_kind kind = {.complete = deliver_unrepaired, .fail = internal_fail};
    struct get *get = get_new(node, &kind, NULL, key, TIMEOUT_MS_DEFAULT);

    get->internal = (struct internal_read){.fetched = fetched};
    get->poll.levels[0] = LEVEL_ALL;
    *out_id = get->poll.op.id;
    get_gather(node, get, replicas_count(node), 0);
}

// ---- the read before a write --------------------------------------------------------------------

static void follow(struct node *node, struct get *get, const struct object *merged)
{
    struct request request;

    memcpy(&request, get->saved.data, sizeof request);
    request = request_again(node, &get->poll.op, &request);
    get->follow(node, &get->poll, &request, merged);
}

// Even after a timeout, the client can be sure that nothing was written.
static void first_fail(struct node *node, struct get *get, int err)
{
    const char *text = reply_shortfall(node, &get->poll, err);

    reply_send(node, &get->poll.op.origin, reply_failure(node, &get->poll, ERR_UNAVAILABLE, text));
}

static const struct get_kind first_kind = {.deliver = follow, .fail = first_fail};
static const struct get_kind renewal_kind = {
    .deliver = follow, .fail = first_fail, .ask_cheaply = confirm_read};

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
    get = get_new(node, bucket_class_of(key->bucket)->has_kinds ? &renewal_kind : &first_kind,
                  origin, key, request->timeout_ms);
    get_set_request(node, get, request, first->properties);
    get->poll.sloppy = false;
    get->follow = first->follow;
    get->recovery = recovery_for(request, first->properties);
    write.bucket = get->poll.key.bucket;
    write.key = get->poll.key.key;
    buffer_add(&get->saved, &write, sizeof write);
    get_gather(node, get, wanted[0], wanted[1]);
}
