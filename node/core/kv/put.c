// SPDX-License-Identifier: Apache-2.0
// The coordinator of a write. An owner mints the dot, applies the delta to its own replica and
// sends the same delta to the other owners at once: only behind.c reads before a write. It replies
// when w replicas, itself counted, have the write on stable storage.
//
// A sloppy write wants N copies whoever is away: an owner that cannot be reached, fails or stays
// silent for longer than a hedge delay gets a stand-in (guest.c), and so does a stand-in. Whoever
// was sent the write counts when it acknowledges, also an owner that somebody stands in for by now:
// w counts distinct nodes, pw distinct owners.
//
// A cluster that is written to faster than its disks follow slows its writers down. An owner that
// refuses for want of room is offered the write again for as long as the write has time, and gets a
// stand-in after half of that; where the coordinator itself has no room the request waits
// (request.c). An owner whose record of the key is damaged is offered the write again as well, and
// gets its stand-in at once.
//
// UNAVAILABLE and the other refusals mean: certainly nothing was written anywhere. Once the delta
// is on its way every failure is TIMEOUT: the write may still take effect.
#include "node/core/kv/api.h"

#include "node/core/conditional/api.h"
#include "node/core/kv/abandoned.h"
#include "node/core/kv/bucket.h"
#include "node/core/kv/commit.h"
#include "node/core/kv/lease.h"
#include "node/core/kv/lock.h"
#include "node/core/kv/put_send.h"
#include "node/core/kv/relay.h"
#include "node/core/kv/retract.h"
#include "node/core/quorum/answer.h"
#include "node/core/quorum/guest.h"
#include "node/core/quorum/poll.h"
#include "node/core/quorum/poll_reply.h"
#include "node/core/quorum/pool.h"
#include "node/core/repair/api.h"
#include "node/core/runtime/action.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/park.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/reply.h"
#include "node/core/runtime/wait.h"
#include "node/core/shard/takeover.h"
#include "node/core/time/api.h"
#include "node/core/types/api.h"
#include "node/data/expiry/lifetime.h"
#include "node/data/plain_commit.h"

#include <inttypes.h>

static const struct op_form put_form; // at the end of this file
static void put_stored(struct node *node, struct op *op);

// What the coordinator knows until it has applied the write. After any wait, it starts again.
struct attempt {
    const struct request *request;
    const struct key *key;
    const struct bucket_properties *properties;
    struct write *writes; // several in a plain commit
    uint32_t count;
    uint32_t wanted[2]; // w, pw
    // See struct derived_write.
    const struct object *prolonged;
    struct slice trace;
    put_completed *completed;
};

// We are no owner: we stand in for one of those that are away.
static void stand_in_self(struct node *node, struct poll *poll)
{
    uint32_t guest = guest_join(poll, node->settings.self.id);

    for (uint32_t rank = 0; rank < guest; rank++) {
        struct answer *answer = &poll->answers[rank];

        if (answer->state != ANSWER_FAILED || member_is_remote(node, answer->node))
            continue;
        answer->replaced = true;
        break;
    }
    trace(poll, "no owner is available: %s acts as fallback node", node->settings.self.name);
}

// Marks the owners that cannot be reached; the verdict then says whether a quorum is possible.
static struct put *put_begin(struct node *node, const struct origin *origin,
                             const struct attempt *attempt)
{
    const struct request *request = attempt->request;
    struct op *op = &poll_new(node, &put_form, origin, request->method, request->timeout_ms)->op;
    struct put *put = (struct put *)op;
    struct poll *poll = &put->poll;

    put->deletes = attempt->writes->deletes;
    put->is_commit = attempt->count > 1;
    put->is_open_ended = request_is_open_ended(request);
    put->completed = attempt->completed;
    poll->explain = request->explain;
    poll->levels[0] = request->w;
    poll->levels[1] = request->pw;
    poll->properties = *attempt->properties;
    poll->sloppy = guests_allowed(node, request->strict || attempt->properties->strict);
    poll->key = op_copy_key(node, op, attempt->key);
    poll_begin(node, poll, attempt->wanted[0], attempt->wanted[1]);
    if (poll_rank(poll, node->settings.self.id) < 0)
        stand_in_self(node, poll);
    if (poll->explain)
        buffer_add_slice(&poll->trace, attempt->trace);
    trace(poll, "%s in shard %" PRIu32 ": w %u, pw %u of %" PRIu32 " replicas%s",
          method_title(op->method), poll->key.shard, poll->quorum.needed,
          poll->quorum.needed_owners, poll->owner_count, poll->sloppy ? "" : ", owners only");
    if (op->started_us < node->now_us && !attempt->writes->params->stamp)
        trace(poll, "waited for %s: starts after %" PRIu64 " us",
              origin->has_read ? "a read of the key" : "memtable space or bucket properties",
              op_age_us(node, op));
    return put;
}

static void put_fail(struct node *node, struct put *put, int err, const char *text)
{
    struct reply *reply = reply_failure(node, &put->poll, err, text);

    if (method_rows[reply->method].result == RESULT_KV) {
        reply->kv.dot = put->dot;
        reply->kv.token = arena_copy(&node->arena, buffer_slice(&put->token));
    }
    retract_note_doubtful(node, put);
    if (put->dot.counter)
        abandoned_add_own(node, put);
    reply_of_key(node, reply, &put->poll.key);
    reply_send(node, &put->poll.op.origin, reply);
    poll_end(node, &put->poll);
}

static void wait_for_log(struct node *node, struct put *put, uint64_t position)
{
    int rank = poll_rank(&put->poll, node->settings.self.id);

    check(rank >= 0);
    put->poll.answers[rank].state = ANSWER_WAITING;
    put->poll.answers[rank].asked_us = node->now_us;
    trace(&put->poll, "applied here at log position %" PRIu64, position);
    if (wait_durable(node, position))
        put_stored(node, &put->poll.op);
    else
        wait_new(node, WAIT_OP, position)->op = op_asking(&put->poll.op);
}

// The log, the other owners and those that stand in later get the same bytes.
static void delta_encode_once(struct node *node, struct put *put, struct delta *delta)
{
    enum { COPY_MAX = 64 << 10 }; // a large value is copied as often as need be, but not kept

    put->delta.size = 0;
    delta_encode(delta, &put->delta);
    if (put->delta.size <= COPY_MAX) // sent after this step, and the operation may end in it
        delta->encoded = arena_copy(&node->arena, buffer_slice(&put->delta));
}

// Our disk does not take it. Another owner may coordinate, where the write can do without our copy:
// else a part of it would be written before that shows.
static bool refused_elsewhere(struct node *node, struct put *put, const struct attempt *attempt,
                              int err)
{
    uint32_t rank = (uint32_t)poll_rank(&put->poll, node->settings.self.id);

    if (answer_is_guest(&put->poll, rank))
        return false;
    answer_fail(&put->poll, rank, err);
    return poll_verdict(node, &put->poll) != QUORUM_IMPOSSIBLE &&
           forward_refused(node, &put->poll.op.origin, attempt->request, attempt->key, err);
}

static int single_apply(struct node *node, struct put *put, struct write *write,
                        uint64_t *out_position)
{
    int err = write->lifetime.count && !write->deletes
                  ? prolong_admit(node, write->key, write->version)
                  : 0;
    struct dot dot = store_mint(node->store, write->key->shard);

    if (err)
        return err;
    write_make_delta(node, write, dot, dot.counter + 1);
    put->replaced = write->found.replaced;
    put->total = write->found.total;
    put->expires_ms = write->version.expires_ms & ~EXPIRES_LIFETIME;
    delta_encode_once(node, put, &write->delta);
    err = store_apply(node->store, write->key, &write->delta, &node->arena, out_position);
    if (!err)
        token_encode(write->key->bucket, write->key->key, &write->delta.context, &put->token);
    return err;
}

// Applies here and sends; the dot counts as issued only if the store takes it.
static void write_dispatch(struct node *node, struct put *put, struct attempt *attempt)
{
    struct write *first = attempt->writes;
    uint64_t position = 0;
    int err = ERR_OVERLOADED;

    for (uint32_t i = 0; i < attempt->count; i++) {
        write_skip_forged(node, &attempt->writes[i]);
        write_make_version(node, &attempt->writes[i], &put->poll.op.origin);
    }
    if (attempt->prolonged &&
        !prolong_version(node, attempt->key, attempt->prolonged, &first->version)) {
        put_fail(node, put, ERR_UNAVAILABLE,
                 "the key's expired members must be removed first, which requires all of its "
                 "replicas: the expiry was not changed; retry");
        return;
    }
    if (!room_is_owed(node, &put->poll.op) || store_favors(node->store, attempt->key->bucket))
        err = put->is_commit ? commit_apply(node, put, attempt->writes, attempt->count, &position)
                             : single_apply(node, put, first, &position);
    if (err == ERR_OVERLOADED) {
        park_for_room(node, &put->poll.op.origin, attempt->request);
        poll_end(node, &put->poll);
        return;
    }
    if (err && refused_elsewhere(node, put, attempt, err)) {
        poll_end(node, &put->poll);
        return;
    }
    if (err) {
        put_fail(node, put, err,
                 arena_text(&node->arena, "%s: %s on %s: nothing was written",
                            method_title(put->poll.op.method), err_text(err),
                            node->settings.self.name));
        return;
    }
    // The dot is issued: our clock has it, and it will not be given again.
    check(clock_contains(store_clock(node->store, attempt->key->shard), first->version.dot));
    check_slow(store_mint(node->store, attempt->key->shard).counter > first->version.dot.counter);
    if (put->poll.op.origin.claim)
        lock_applied(node, &put->poll.op.origin);
    put->dot = first->version.dot;
    if (put->is_commit)
        put->poll.commit = buffer_slice(&put->delta);
    if (write_stores_value(attempt->request->method, attempt->key->bucket))
        retract_note_made(node, &put->poll.op, put->dot);
    node->counts.replica_writes += attempt->count + (put->is_commit ? (uint64_t)put->total : 0);
    put_send(node, put, attempt->key, &first->delta);
    wait_for_log(node, put, position);
}

// A write whose own read has timed out has already waited, so one missed probe is enough for it.
static bool member_is_silent(const struct node *node, const struct poll *poll, uint64_t id)
{
    return poll->op.origin.read_timed_out ? peer_is_overdue(node, id, COORDINATOR_LATE_US)
                                          : peer_is_stuck(node, id);
}

// Whether the quorum depends on nodes that have stopped answering. The write would time out, and
// spread after the partition although its client may have deleted the key elsewhere by then.
static bool quorum_is_silent(const struct node *node, const struct poll *poll)
{
    struct quorum quorum = poll->quorum;
    uint32_t fallbacks = 0;

    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        if (member_is_silent(node, poll, poll->answers[rank].node))
            quorum_fail(&quorum, rank);
    }
    if (!quorum.failed)
        return false;
    for (uint32_t i = 0; poll->sloppy && i < members_count(node) && fallbacks < quorum.needed;
         i++) {
        uint64_t id = node->topology->members[i].id;

        fallbacks += poll_rank(poll, id) < 0 && node_reachable(node, id) &&
                     !member_is_remote(node, id) && !member_is_silent(node, poll, id);
    }
    quorum_set_spare(&quorum, fallbacks);
    return quorum_verdict(&quorum) == QUORUM_IMPOSSIBLE;
}

// Starts to rebuild each corrupt record. After ERR_DAMAGED, *out_rebuild is one such operation.
static int writes_read(struct node *node, struct attempt *attempt, uint64_t *out_rebuild)
{
    int result = 0;

    for (struct write *write = attempt->writes; write < attempt->writes + attempt->count; write++) {
        const struct request *request = write->request;
        struct key failed;
        int err = write_read(node, write, &failed);

        if (err == ERR_DAMAGED) {
            bool discards = request->method == METHOD_DELETE && !request->write.has_token &&
                            !request_is_led(request) && failed.high == write->key->high;
            uint64_t id =
                discards ? rebuild_for_delete(node, &failed) : rebuild_start(node, &failed);

            *out_rebuild = id ? id : *out_rebuild;
        }
        result = result ? result : err;
    }
    return result;
}

static const char *siblings_refusal(struct node *node, const struct attempt *attempt)
{
    const char *text = NULL;

    for (uint32_t i = 0; i < attempt->count && !text; i++)
        text = write_siblings_refusal(node, &attempt->writes[i]);
    return text;
}

static const char *refusal_text(struct node *node, int err)
{
    if (err != ERR_OVERLOADED)
        return err_text(err);
    return arena_text(
        &node->arena,
        "no owner is reachable from %s, and its space for hinted handoff is full: nothing was "
        "written; try another node, or retry when the owners are back",
        node->settings.self.name);
}

static void write_start(struct node *node, const struct origin *origin, struct attempt *attempt)
{
    const char *crowded, *text = NULL;
    struct put *put;
    uint64_t rebuild = 0;
    int err = writes_read(node, attempt, &rebuild);

    if (err == ERR_DAMAGED) {
        park_request(node, origin, attempt->request, rebuild);
        return;
    }
    if (!err && !owner_is_self(node, attempt->key->shard))
        err = guest_refusal(node);
    put = put_begin(node, origin, attempt);
    if (err)
        text = refusal_text(node, err);
    else if (put->is_commit)
        err = commit_validate(node, attempt->writes, attempt->count, &text);
    else
        err = write_validate(node, attempt->writes, NULL, &text);
    if (err) {
        put_fail(node, put, err, text);
    } else if (poll_verdict(node, &put->poll) == QUORUM_IMPOSSIBLE) {
        put_fail(node, put, ERR_UNAVAILABLE, reply_shortfall(node, &put->poll, ERR_UNAVAILABLE));
    } else if (quorum_is_silent(node, &put->poll)) {
        put_fail(node, put, ERR_UNAVAILABLE,
                 arena_text(&node->arena,
                            "%s: too few replicas are answering %s for a write quorum: nothing was "
                            "written; retry, or use another node",
                            method_title(put->poll.op.method), node->settings.self.name));
    } else if ((crowded = siblings_refusal(node, attempt))) {
        put_fail(node, put, ERR_SIBLINGS, crowded);
    } else if (clocks_wait(node)) {
        clocks_park(node, origin, attempt->request);
        poll_end(node, &put->poll);
    } else {
        write_dispatch(node, put, attempt);
    }
}

static void write_admit(struct node *node, const struct origin *origin, struct attempt *attempt)
{
    const struct request *request = attempt->request;
    const struct bucket_properties *properties = attempt->properties;
    const char *wrong = levels_resolve(node, 'w', (int[]){request->w, request->pw},
                                       (int[]){properties->w, properties->pw}, attempt->wanted);
    uint64_t waits_for;

    if (wrong)
        reply_error(node, origin, request->method, ERR_INVALID, wrong);
    else if (lease_has_ended(node, origin))
        reply_lease_ended(node, origin, request->method);
    else if (request->method == METHOD_ADD && (waits_for = line_last(node, attempt->key)))
        park_request(node, origin, request, waits_for);
    else
        write_start(node, origin, attempt);
}

void put_start(struct node *node, const struct origin *origin, const struct request *request,
               const struct key *key, const struct bucket_properties *properties)
{
    struct write write = {.request = request,
                          .params = &request->write,
                          .deletes = request->method == METHOD_DELETE,
                          .read_context =
                              origin->has_read ? request->write.token : (struct slice){0},
                          .key = key,
                          .properties = properties};
    struct attempt attempt = {request, key, properties, &write, .count = 1};

    if (request_is_commit(request))
        attempt.writes = commit_split(node, &write, &attempt.count);
    write_admit(node, origin, &attempt);
}

void put_start_derived(struct node *node, const struct origin *origin,
                       const struct request *request, const struct key *key,
                       const struct derived_write *derived)
{
    struct write write = {.request = request,
                          .params = &derived->params,
                          .deletes = derived->deletes,
                          .renewed = derived->renewed,
                          .key = key,
                          .properties = derived->properties};
    struct attempt attempt = {.request = request,
                              .key = key,
                              .properties = derived->properties,
                              .writes = &write,
                              .count = 1,
                              .prolonged = derived->prolonged,
                              .trace = derived->trace,
                              .completed = derived->completed};

    write_admit(node, origin, &attempt);
}

static void put_reply(struct node *node, struct put *put)
{
    struct reply *reply = reply_new(node, put->poll.op.method);

    check(put->dot.actor && put->dot.counter);
    if (method_rows[reply->method].result == RESULT_KV) {
        reply->kv.acks = quorum_count(&put->poll.quorum);
        reply->kv.w = put->poll.quorum.needed;
        reply->kv.dot = put->dot;
        reply->kv.found = true; // expire: there was a value
        reply->kv.replaced = put->replaced;
        reply->kv.number = put->total;
        reply->kv.expires_ms = put->expires_ms;
        reply->kv.token = arena_copy(&node->arena, buffer_slice(&put->token));
    }
    trace(&put->poll, "quorum met: %" PRIu32 " of %u acknowledged", quorum_count(&put->poll.quorum),
          put->poll.quorum.needed);
    reply_explain(node, &put->poll, reply);
    histogram_add(&node->put_us, op_age_us(node, &put->poll.op));
    if (put->poll.op.method == METHOD_BUCKET_SET)
        bucket_changed(node, &put->poll, !put->deletes, reply);
    if (put->completed)
        put->completed(node, reply);
    reply_outcome(node, &put->poll.op, reply);
    poll_end(node, &put->poll);
}

// Whether a partition may hide a successful write from most owners, and stop its reply too. A put
// can be recognized without its dot, so it counts only if fallback nodes have replaced late owners.
static bool may_be_hidden(const struct node *node, const struct poll *poll)
{
    return quorum_owner_count(&poll->quorum) <= poll->owner_count / 2 &&
           poll->answer_count > poll->owner_count &&
           op_age_us(node, &poll->op) >= node->put_hedge.delay_us;
}

static void put_settle(struct node *node, struct op *op)
{
    struct put *put = (struct put *)op;

    switch (poll_verdict(node, &put->poll)) {
    case QUORUM_MET:
        if (deadline_is_suspect(node, &op->origin, put->expires_ms)) {
            put_fail(node, put, ERR_TIMEOUT, clocks_suspect_text);
            break;
        }
        if (may_be_hidden(node, &put->poll))
            retract_note_doubtful(node, put);
        put_reply(node, put);
        break;
    case QUORUM_IMPOSSIBLE:
        put_fail(node, put, ERR_TIMEOUT, reply_shortfall(node, &put->poll, ERR_TIMEOUT));
        break;
    case QUORUM_WAIT:
        if (put->poll.sloppy)
            put_replace_failed(node, put);
        break;
    }
}

// Nobody can stand in where the write itself is what is refused.
static bool write_is_refused(int err)
{
    return err == ERR_COLLISION || err == ERR_TOO_LARGE;
}

// An owner without room may have some soon, and one whose record is damaged has it rebuilt
// meanwhile. Whoever stands in for it may refuse too, so its own refusal must not be the last word.
static bool is_for_later(int err)
{
    return err == ERR_OVERLOADED || err == ERR_DAMAGED;
}

// One replica has it on stable storage, or err.
static void put_acked(struct node *node, struct op *op, uint64_t from, int err)
{
    struct poll *poll = (struct poll *)op;
    int rank = poll_rank(poll, from);
    struct answer *answer = &poll->answers[rank < 0 ? 0 : rank];

    if (rank < 0 || answer->state == ANSWER_OK || !quorum_counts(&poll->quorum, (uint32_t)rank))
        return;
    answer->answered_us = node->now_us;
    if (err)
        trace(poll, "%s: %s", node_name_of(node, from), err_code(err));
    if (answer->state == ANSWER_WAITING &&
        (answer_is_soon(node, from, err) ||
         (is_for_later(err) && !answer_is_guest(poll, (uint32_t)rank)))) {
        put_offer_later(node, (struct put *)op, (uint32_t)rank, err);
        return;
    }
    if (err) {
        answer_fail(poll, (uint32_t)rank, err);
        poll->sloppy = poll->sloppy && !write_is_refused(err);
    } else {
        if (from != node->settings.self.id)
            hedge_measure(&node->put_hedge, node->now_us - answer->asked_us);
        answer_ok(node, poll, (uint32_t)rank);
        trace(poll, "%s: durable after %" PRIu64 " us", node_name_of(node, from),
              op_age_us(node, op));
    }
    put_settle(node, op);
}

// It counts unless who had our place before may still count.
static void put_stored(struct node *node, struct op *op)
{
    bool counts = takeover_acknowledges(node, ((struct poll *)op)->key.shard);

    put_acked(node, op, node->settings.self.id, counts ? 0 : ERR_AGAIN);
}

static void put_answered(struct node *node, struct op *op, uint64_t from,
                         const struct message *message)
{
    put_acked(node, op, from, message->err);
}

// The same write, with its dot, goes to those who own the shard now, and counts from zero.
static void put_renewed(struct node *node, struct op *op)
{
    struct put *put = (struct put *)op;

    poll_renew(node, &put->poll);
    if (put->poll.sloppy && poll_rank(&put->poll, node->settings.self.id) < 0)
        stand_in_self(node, &put->poll);
    put_send_again(node, put);
    put_settle(node, op);
}

static void put_timed_out(struct node *node, struct op *op)
{
    put_fail(node, (struct put *)op, ERR_TIMEOUT,
             reply_shortfall(node, (struct poll *)op, ERR_TIMEOUT));
}

static const struct op_form put_form = {
    .kind = OP_PUT,
    .size = sizeof(struct put),
    .buffers = {offsetof(struct put, token), offsetof(struct put, delta)},
    .answers = {MESSAGE_APPLIED},
    .answered = put_answered,
    .peer_gone = poll_peer_gone,
    .settle = put_settle,
    .durable = put_stored,
    .look = put_look,
    .timed_out = put_timed_out,
    .renewed = put_renewed,
};
