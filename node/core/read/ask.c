// SPDX-License-Identifier: Apache-2.0
#include "node/core/read/ask.h"

#include "node/core/conditional/api.h"
#include "node/core/corruption/api.h"
#include "node/core/quorum/answer.h"
#include "node/core/quorum/deadlines.h"
#include "node/core/quorum/guest.h"
#include "node/core/quorum/nearest.h"
#include "node/core/quorum/poll.h"
#include "node/core/quorum/pool.h"
#include "node/core/read/recovery.h"
#include "node/core/read/state.h"
#include "node/core/runtime/memory.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/reply.h"
#include "node/core/runtime/send.h"
#include "node/core/runtime/wait.h"
#include "node/core/shard/takeover.h"

#include <inttypes.h>
#include <stdlib.h>

static enum message_kind answer_kind(const struct poll *poll)
{
    return poll->counts ? MESSAGE_TALLIED : poll->range.items_max ? MESSAGE_RANGED : MESSAGE_OBJECT;
}

void answer_came(struct node *node, struct poll *poll, uint32_t rank)
{
    answer_ok(node, poll, rank);
    trace(poll, "%s answered after %" PRIu64 " us", node_name_of(node, poll->answers[rank].node),
          op_age_us(node, &poll->op));
}

// The replica is moving. The read asks others meanwhile, and then this one again.
static void answer_later(struct node *node, struct poll *poll, struct answer *answer, int err)
{
    uint64_t due_us = node->now_us + answer_soon_us(node, poll);

    answer->state = ANSWER_WAITING;
    answer->err = err;
    answer->busy = true;
    if (!poll->op.look.item.place || poll->op.look.item.key > due_us)
        op_look_at(node, &poll->op, due_us);
}

// What we hold, encoded as a peer would have sent it.
static int own_read(struct node *node, struct poll *poll, struct buffer *out,
                    uint64_t *out_position)
{
    struct store_view view;
    struct object object;
    int err;

    out->size = 0;
    if (poll->is_clock_only) {
        object_encode(&(struct object){.rest = *store_clock(node->store, poll->key.shard)}, out);
        *out_position = 0;
        return 0;
    }
    err = store_read_trimmed(node->store, &poll->key, &node->arena, &view);
    if (err == ERR_DAMAGED)
        rebuild_start(node, &poll->key);
    if (err)
        return err;
    object = object_seen(node, poll->key.shard, &view.object);
    object_encode(&object, out);
    *out_position = view.position;
    node->counts.replica_reads += 1;
    return record_is_member(poll->key.bucket, poll->key.key)
               ? deadlines_attach(node, &poll->key, out, out_position)
               : 0;
}

static void ask_self(struct node *node, struct get *get, uint32_t rank)
{
    struct poll *poll = &get->poll;
    bool guest = answer_is_guest(poll, rank);
    int err = guest ? 0 : takeover_refusal(node, poll->key.shard);
    uint64_t position;

    poll->answers[rank].asked_us = node->now_us;
    if (!err && get->kind->read_local)
        err = get->kind->read_local(node, poll, &poll->answers[rank], &position);
    else if (!err)
        err = own_read(node, poll, &poll->answers[rank].object, &position);
    if (err) {
        trace(poll, "local replica: %s", err_code(err));
        if (err == ERR_AGAIN)
            answer_later(node, poll, &poll->answers[rank], err);
        else
            answer_fail(poll, rank, err);
        return;
    }
    op_account(node, &poll->op, poll->answers[rank].object.size);
    if (position < node->shards_position)
        position = node->shards_position;
    if (wait_durable(node, position)) {
        answer_came(node, poll, rank);
    } else {
        trace(poll, "local replica: waiting for the write-ahead log");
        poll->answers[rank].state = ANSWER_WAITING;
        wait_new(node, WAIT_OP, position)->op = op_asking(&poll->op);
    }
}

void ask(struct node *node, struct get *get, uint32_t rank)
{
    struct poll *poll = &get->poll;
    struct answer *answer = &poll->answers[rank];
    struct message message = {.kind = MESSAGE_READ,
                              .op = op_asking(&poll->op),
                              .replica.guest = answer_is_guest(poll, rank),
                              .replica.generation = poll->generation};
    bool is_first = answer->state == ANSWER_UNASKED && !answer->hedge;

    answer->busy = false;
    if (get->recovery == RECOVERY_ASKS && leftover_may_write(node, &poll->key, 0))
        get->recovery = RECOVERY_NEEDED;
    if (answer->node == node->settings.self.id) {
        ask_self(node, get, rank);
        return;
    }
    message.replica.bucket = arena_copy(&node->arena, poll->key.bucket);
    message.replica.key = arena_copy(&node->arena, poll->key.key);
    message.replica.is_clock_only = poll->is_clock_only;
    message.replica.is_removal = get->recovery == RECOVERY_ASKS;
    if (get->kind->query)
        get->kind->query(node, poll, answer, &message);
    answer->state = ANSWER_WAITING;
    answer->asked_us = node->now_us;
    trace(poll, "asks %s", node_name_of(node, answer->node));
    peer_read_asked(node, answer->node);
    if (!is_first || !get->kind->ask_cheaply || !get->kind->ask_cheaply(node, poll, rank))
        node_send(node, answer->node, &message);
}

// Equally fast owners are ordered by a hash that changes every few requests, so each is equally
// likely to be first. For a node's first requests the hashes tie, and rank decides. The order stays
// while gets are being gathered: those of one loop iteration then go to few owners in few messages,
// and their client is written to once.
uint32_t ask_choose(struct node *node, const uint64_t *owners, uint32_t ranks)
{
    enum { ORDER_REQUESTS = 64 };
    uint64_t best_hash = 0;
    uint32_t best;

    if (!node->reads->gathered.size)
        node->reads->order = node->counts.requests / ORDER_REQUESTS;
    ranks = nearest_of(node, owners, ranks);
    for (best = ranks_first(ranks); ranks; ranks &= ranks - 1) {
        uint64_t hash = rng_mix(node->reads->order * owners[ranks_first(ranks)]);

        if (hash > best_hash) {
            best_hash = hash;
            best = ranks_first(ranks);
        }
    }
    return best;
}

int ask_next(struct node *node, const struct poll *poll)
{
    int own = poll_rank(poll, node->settings.self.id);
    uint64_t owners[ANSWERS_MAX];
    uint32_t unasked = 0;

    if (own >= 0 && poll->answers[own].state == ANSWER_UNASKED)
        return own;
    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        if (poll->answers[rank].state != ANSWER_UNASKED)
            continue;
        if (answer_is_guest(poll, rank) && !unasked)
            return (int)rank;
        owners[rank] = poll->answers[rank].node;
        unasked |= (uint32_t)!answer_is_guest(poll, rank) << rank;
    }
    return unasked ? (int)ask_choose(node, owners, unasked) : -1;
}

uint32_t answers_outstanding(const struct poll *poll)
{
    uint32_t count = 0;

    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        const struct answer *answer = &poll->answers[rank];

        count += answer->state == ANSWER_WAITING && !answer->busy;
    }
    return count;
}

static uint32_t answers_expected(const struct poll *poll)
{
    return answers_outstanding(poll) + (uint32_t)__builtin_popcount(poll->quorum.ok);
}

// Whether the owner's last refusal was caused by a topology change.
static bool answer_awaits_move(const struct node *node, const struct poll *poll, uint32_t rank)
{
    const struct answer *answer = &poll->answers[rank];

    return !answer_is_guest(poll, rank) &&
           (answer->err == ERR_STALE || owner_takes_over(node, poll->key.shard, answer->node));
}

// A fallback node has none of the data, so it replaces a busy owner only after a quarter of the
// request's time. Rebalancing alone never justifies one: unless another owner has failed, the read
// waits for a replica that is moving until it times out.
static uint32_t answers_soon(const struct node *node, const struct poll *poll)
{
    uint32_t busy = 0, moving = 0;
    bool has_failed = false;

    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        const struct answer *answer = &poll->answers[rank];

        busy += answer->busy;
        moving += answer->busy && answer_awaits_move(node, poll, rank);
        has_failed |= answer->state == ANSWER_FAILED && answer_is_replaceable(node, poll, rank);
    }
    if (op_age_us(node, &poll->op) < op_time_us(&poll->op) / HEDGE_PATIENCE_PART)
        return busy;
    return has_failed ? 0 : moving;
}

void ask_enough(struct node *node, struct get *get)
{
    struct poll *poll = &get->poll;
    uint32_t wanted = poll->quorum.needed > poll->quorum.needed_owners ? poll->quorum.needed
                                                                       : poll->quorum.needed_owners;
    int rank;

    if (poll_verdict(node, poll) != QUORUM_WAIT)
        return;
    while (answers_expected(poll) < wanted) {
        rank = ask_next(node, poll);
        if (rank < 0 && answers_expected(poll) + answers_soon(node, poll) < wanted &&
            guests_wanted(node, poll))
            rank = guest_take(node, poll);
        if (rank < 0)
            break;
        ask(node, get, (uint32_t)rank);
    }
}

bool ask_busy(struct node *node, struct get *get)
{
    struct poll *poll = &get->poll;
    bool any = false;

    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        if (!poll->answers[rank].busy)
            continue;
        any = true;
        ask(node, get, rank);
    }
    return any;
}

bool answer_receive(struct node *node, struct get *get, uint64_t from,
                    const struct message *message)
{
    struct poll *poll = &get->poll;
    struct op *op = &poll->op;
    int found = poll_rank(poll, from);
    uint32_t rank = found < 0 ? 0 : (uint32_t)found;
    struct answer *answer = &poll->answers[rank];

    if (message->kind == MESSAGE_DIFFED && get->kind->diffed)
        get->kind->diffed(node, get, message);
    if (message->kind == MESSAGE_FORWARDED)
        recovery_answered(node, get, message->reply);
    if (found < 0 || answer->state == ANSWER_OK || answer->state == ANSWER_UNASKED ||
        message->kind != answer_kind(poll))
        return false;
    if (!message->err && op->origin.kind != ORIGIN_NONE &&
        !memory_admits_answer(node, op, message->payload.size)) {
        reply_error(
            node, &op->origin, op->method, ERR_OVERLOADED,
            "no memory for the values now (memory-max): nothing was done; retry with backoff");
        poll_end(node, poll);
        return false;
    }
    if (message->err == ERR_CONFLICT && get->recovery != RECOVERY_OFF) {
        get->recovery = get->recovery == RECOVERY_ASKS ? RECOVERY_NEEDED : get->recovery;
        if (answer->state == ANSWER_WAITING)
            ask(node, get, rank);
    } else if (message->err) {
        trace(poll, "%s: %s", node_name_of(node, from), err_code(message->err));
        if (answer->state == ANSWER_WAITING && answer_is_soon(node, from, message->err) &&
            get->state != GET_REPAIRING)
            answer_later(node, poll, answer, message->err);
        else
            answer_fail(poll, rank, message->err);
    } else if (!get->kind->keep_partial ||
               !get->kind->keep_partial(node, poll, answer, message->payload)) {
        answer_keep(node, poll, rank, message->payload);
        answer_came(node, poll, rank);
        peer_read_answered(node, from, answer->asked_us);
    }
    return true;
}

void answer_adopt(struct node *node, struct poll *poll, uint64_t owner, uint64_t asked_us,
                  struct slice object)
{
    int rank = poll_rank(poll, owner);

    poll->first_asked = (uint8_t)(rank + 1);
    poll->begun_us = asked_us;
    if (object.size && rank >= 0 && poll->answers[rank].state == ANSWER_UNASKED) {
        answer_keep(node, poll, (uint32_t)rank, object);
        answer_came(node, poll, (uint32_t)rank);
    }
}

void reads_new(struct node *node, struct read_hooks hooks)
{
    node->reads = memory_new(sizeof *node->reads);
    node->reads->hooks = hooks;
}

void reads_done(struct node *node)
{
    free(node->reads->memos);
    buffer_done(&node->reads->gathered);
    free(node->reads);
}
