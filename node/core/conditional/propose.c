// SPDX-License-Identifier: Apache-2.0
// Decides a compare-and-set at the shard's leader, with Paxos (Lamport, "Paxos Made Simple", 2001).
// Phase 1 runs once for the whole shard and begins a term (term.c). This file is phase 2. Each
// request is a task, and the tasks that wait for one key share their rounds as a batch (batch.h).
//
//        first for     the term     a majority has answered;   a majority      a majority
//        its key       has begun    evaluate the conditions    has accepted    has applied
//   QUEUED ────▶ WAITS ───────▶ READS ─────────────────▶ ACCEPTS ─────▶ APPLIES ──────▶ replies
//                  │              └─▶ no write: replies     ▲
//                  └── the local replica is complete ───────┘
//
// One batch of a key runs at a time, and an owner that has promised a newer term refuses reads and
// proposals. No other conditional write can therefore come between the read and the decision.
//
// A proposal is decided once a majority has accepted it. No replica applies it earlier, because
// anti-entropy could then spread a write of a deposed leader. Fallback nodes have no vote.
//
// If the term ends during READS or ACCEPTS, term_change.c returns the batch to WAITS. The next term
// either recovers its proposal or makes it void, so the batch reads again and looks for its dot.
// If another node leads by then, the batch is MOVED and asks that node (moved.h).
// Only Redis programs use the state CONFIRMS (programs.c).
#include "node/core/conditional/propose.h"

#include "node/core/conditional/complete.h"
#include "node/core/conditional/divided.h"
#include "node/core/conditional/moved.h"
#include "node/core/conditional/round.h"
#include "node/core/quorum/answer.h"
#include "node/core/quorum/deadlines.h"
#include "node/core/quorum/read_repair.h"
#include "node/core/runtime/memory.h"
#include "node/core/runtime/operation.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/era.h"

// ---- 1. WAITS: for a term -----------------------------------------------------------------------

// A leader whose replica is known to have every decided write can skip the read (complete.h). Only
// a majority can confirm the term, though, so a batch in which no task writes still reads.
static void batch_run(struct node *node, struct batch *batch)
{
    struct basis basis = {.is_unanimous = true};

    if (!batch_has_proposal(batch) && batch_first(batch)->poll.op.method != METHOD_GET &&
        complete_read(node, batch, &basis.object)) {
        (void)evaluate(node, batch, &basis);
        if (batch_has_proposal(batch)) {
            propose_accept(node, batch);
            return;
        }
        batch_void(batch);
    }
    if (batch_first(batch))
        propose_read(node, batch, BATCH_READS);
    else
        batch_end(node, batch);
}

// term_change.c calls this again for a batch that still waits.
void propose_start(struct node *node, struct batch *batch)
{
    uint32_t shard = batch->poll.key.shard;
    struct leading *leading = term_find(node, shard);
    const char *text = NULL;
    int err = 0;

    check(line_is_first(batch) && !batch->number);
    batch->state = BATCH_WAITS;
    if (!batch_first(batch) || !node_serves(node, shard)) {
        moved_hand_over(node, batch);
        return;
    }
    if (!leading)
        leading = term_begin(node, shard, &err, &text);
    if (!leading) {
        batch_fail(node, batch, err, text);
        return;
    }
    leading->used_us = node->now_us;
    leading->wanted = true;
    if (leading->phase != TERM_LEADS || batch_is_barred(leading, batch) ||
        divided_slot_bars(node, batch))
        return; // an open Redis commit can bar the keys of its slot
    batch->term = leading->term;
    batch_restart_withdrawn(node, batch); // tasks that gave up their Redis locks while they waited
    if (batch_first(batch))
        batch_run(node, batch);
    else
        batch_end(node, batch);
}

// ---- 2. READS: get the key from a majority ------------------------------------------------------

void propose_read(struct node *node, struct batch *batch, enum batch_state state)
{
    check(state == BATCH_READS || state == BATCH_CONFIRMS);
    check(batch->state <= BATCH_READS && !batch->number);
    batch->state = state;
    round_begin(node, &batch->poll);
    op_look_at(node, &batch->poll.op, round_hedge_us(node, queue_first(&batch->tasks)));
    batch->steps->read_ask(node, batch, true);
}

void propose_send_read(struct node *node, struct batch *batch, struct message read, uint32_t count)
{
    check(batch->state == BATCH_READS || batch->state == BATCH_CONFIRMS);
    read.replica.bucket = arena_copy(&node->arena, batch->poll.key.bucket);
    read.replica.key = arena_copy(&node->arena, batch->poll.key.key);
    read.replica.term = batch->term;
    for (const struct task *task = batch_first(batch); task && !batch_is_termless(batch);
         task = task_next(task)) // `evaluate` will need these confirmations
        (void)forwarder_confirms(node, term_find(node, batch->poll.key.shard), task);
    round_ask(node, &batch->poll, &read, count);
}

static void read_ask(struct node *node, struct batch *batch, bool is_first)
{
    propose_send_read(node, batch, (struct message){.kind = MESSAGE_READ},
                      is_first ? batch->poll.quorum.needed : UINT32_MAX);
    if (is_first && !batch_has_proposal(batch) && batch_only_reads(batch))
        line_leave(node, batch); // later writes are concurrent with these reads
}

bool propose_keep(struct node *node, struct batch *batch, uint32_t rank,
                  const struct message *answer)
{
    if (batch->state != BATCH_READS || answer->err)
        return true;
    if (!memory_admits_answer(node, &batch->poll.op, answer->payload.size))
        return false;
    if (batch->poll.answers[rank].state != ANSWER_OK)
        answer_keep(node, &batch->poll, rank, answer->payload);
    return true;
}

// Whether this node has made an increment that no answer shows yet. A write would not replace that
// partial sum, which also contains all earlier increments, so the read awaits the local replica.
static bool read_lacks_own(struct node *node, const struct poll *poll, const struct object *merged)
{
    int rank = poll_rank(poll, node->settings.self.id);
    struct store_view own;

    if (!bucket_is_typed(poll->key.bucket) || rank < 0 ||
        poll->answers[rank].state != ANSWER_WAITING ||
        store_read(node->store, &poll->key, &node->arena, &own))
        return false;
    for (uint32_t i = 0; i < own.object.count; i++) {
        if (!clock_contains(&merged->rest, own.object.versions[i].dot))
            return true;
    }
    return false;
}

// ---- 3. evaluate the conditions -----------------------------------------------------------------

// `evaluate` tests each task's condition on the merged answers, as changed by the tasks before it.
// The writes of those that pass form one proposal.
static void read_end(struct node *node, struct batch *batch)
{
    struct basis basis = {.is_confirmed = true};
    struct poll *poll = &batch->poll;
    struct object merged;

    check(batch->state == BATCH_READS);
    basis.is_unanimous = answers_merge(node, poll, &merged);
    if (read_lacks_own(node, poll, &merged))
        return;
    complete_note_read(node, batch, &merged.rest);
    object_copy(&node->arena, &merged, &basis.object); // replies and repairs outlive the batch
    if (!basis.is_unanimous)
        answers_repair(node, poll, &basis.object);
    if (batch_has_proposal(batch) && clock_contains(&merged.rest, batch->dot)) {
        trace(poll, "already decided in the previous term");
        propose_finish(node, batch);
        return;
    }
    batch_void(batch); // an earlier proposal, if any, can never take effect
    basis.object = deadlines_of_read(node, poll, &basis.object);
    propose_evaluated(node, batch, evaluate(node, batch, &basis));
}

// A term limits the number and size of its open proposals, so a batch may have to wait for room.
// The batch stays first in its line, so its read remains current. The task gives up after half of
// its time, while the node that forwarded it can still learn that nothing was written.
static void room_await(struct node *node, struct batch *batch)
{
    struct task *task = batch_first(batch);

    if (op_age_us(node, &task->poll.op) >= op_left_us(node, &task->poll.op)) {
        task_reply_error(
            node, task, ERR_OVERLOADED,
            "too many conditional writes are in flight for this shard: nothing was written; "
            "retry with backoff");
        batch_shrunk(node, batch);
    } else if (!batch->room.queue) {
        queue_append(&batch_term(node, batch)->waiting, &batch->room, &batch->poll.op);
    }
}

// A batch that stays in BATCH_READS is evaluated again at its next timer.
void propose_evaluated(struct node *node, struct batch *batch, enum evaluation_stop stop)
{
    check(batch->state == BATCH_READS);
    if (batch_has_proposal(batch))
        propose_accept(node, batch);
    else if (stop == STOP_ROOM)
        room_await(node, batch);
    else if (stop == STOP_FORWARDER)
        room_leave(node, batch);
    else
        batch_shrunk(node, batch);
}

// ---- 4. ACCEPTS: a majority stores the proposal -------------------------------------------------

// The receiver of a repeated message may have missed the term's start, and then needs all open
// proposals. Only the oldest batch sends them, or the traffic would grow with their square.
static void accept_ask(struct node *node, struct batch *batch, bool sends_all)
{
    struct leading *leading = batch_term(node, batch);
    struct open_write write = {batch->number, batch->poll.key.low, buffer_slice(&batch->proposal)};
    struct acceptor opens = {.opens = &write, .count = 1};
    struct message message;

    check(batch->state == BATCH_ACCEPTS);
    check(leading && leading->settled < batch->number && batch->number <= leading->number);
    if (sends_all)
        batches_list_open(node, leading, &opens);
    message = term_message(node, leading, &opens, sends_all);
    round_ask(node, &batch->poll, &message, UINT32_MAX);
}

void propose_accept(struct node *node, struct batch *batch)
{
    check(line_is_first(batch)); // so no other proposal of the key is open
    check(batch_has_proposal(batch) && !batch->number);
    check(batch->state == BATCH_WAITS || batch->state == BATCH_READS || batch->parts.size);
    room_leave(node, batch);
    batch->number = term_open(batch_term(node, batch), batch->proposal.size);
    batch->state = BATCH_ACCEPTS;
    batch_note_open(node, batch);
    round_begin(node, &batch->poll);
    op_look_at(node, &batch->poll.op, node->now_us + ROUND_SILENT_US); // replaces the read's hedge
    accept_ask(node, batch, false);
}

// ---- 5. APPLIES: the replicas merge it like any write, so that quorum reads see it --------------

static void apply_ask(struct node *node, struct batch *batch)
{
    struct slice commit = arena_copy(&node->arena, buffer_slice(&batch->proposal));
    struct reader rest = reader_of(commit);
    struct message message = {.kind = MESSAGE_APPLY};
    struct written first;

    check(batch->state == BATCH_APPLIES);
    check(written_next(&rest, &node->arena, &first));
    if (divided_readdress(node, batch, &first.key) || reader_left(&rest))
        message = (struct message){.kind = MESSAGE_APPLY_ALL, .payload = commit};
    else
        message.replica.delta = first.delta;
    message.replica.bucket = first.bucket;
    message.replica.key = first.key;
    round_ask(node, &batch->poll, &message, UINT32_MAX);
}

void propose_apply(struct node *node, struct batch *batch)
{
    check(batch->number ? batch->state >= BATCH_ACCEPTS || batch->is_recovered
                        : !batch->term.number);
    trace(&batch->poll, "decided: a majority has accepted it");
    batch->state = BATCH_APPLIES;
    round_begin(node, &batch->poll);
    apply_ask(node, batch);
}

// The acceptors may now forget the proposal, which makes room for another.
void propose_applied(struct node *node, struct batch *batch)
{
    struct leading *leading = batch_term(node, batch);
    struct poll *poll = &batch->poll;

    check(batch->state == BATCH_APPLIES);
    if (leading) {
        complete_note_applied(node, batch);
        term_applied(node, leading, batch->number, batch->proposal.size);
        room_offer(node, &leading->waiting);
    }
    trace(poll, "written: %u of %u owners have it", quorum_count(&poll->quorum), poll->owner_count);
}

static void apply_end(struct node *node, struct batch *batch)
{
    propose_applied(node, batch);
    propose_finish(node, batch);
}

// ---- 6. reply -----------------------------------------------------------------------------------

// Tasks that did not fit into the proposal form the next batch of the key.
void propose_finish(struct node *node, struct batch *batch)
{
    batch_commit(node, batch);
    if (batch_first(batch)) {
        struct batch *rest = batch_new(node, &propose_form, batch->steps, &batch->poll.key);

        while (batch_first(batch))
            batch_add(rest, batch_first(batch));
        line_insert(batch, rest);
    }
    batch_end(node, batch);
}

// ---- the events that drive the rounds -----------------------------------------------------------

static bool count_answer(struct node *node, struct batch *batch, uint32_t rank,
                         const struct message *answer)
{
    return propose_keep(node, batch, rank, answer) &&
           round_answered(node, &batch->poll, batch->poll.answers[rank].node, answer->err);
}

static bool is_awaited(const struct batch *batch, enum message_kind kind)
{
    if (batch->state >= BATCH_ACCEPTS)
        return kind == (batch->state == BATCH_ACCEPTS ? MESSAGE_DECIDED : MESSAGE_APPLIED);
    return batch->state >= BATCH_READS && kind == batch->steps->read_answer;
}

void propose_answered(struct node *node, struct op *op, uint64_t from,
                      const struct message *message)
{
    struct batch *batch = (struct batch *)op;
    int rank = poll_rank(&batch->poll, from);

    if (batch->state == BATCH_MOVED && moved_answered(node, batch, from, message)) {
        if (batch_has_proposal(batch))
            batch->steps->moved_end(node, batch);
        else
            moved_hand_over(node, batch);
    } else if (rank < 0 || !is_awaited(batch, message->kind)) {
        return;
    } else if (message->err == ERR_PRECONDITION) { // the owner has promised a newer term
        if (batch_term(node, batch))
            term_yield(node, batch_term(node, batch), message->ballot);
    } else if (batch->steps->count(node, batch, (uint32_t)rank, message)) {
        op->form->settle(node, op);
    }
}

// A decided proposal is applied in any case. Other rounds count only while their term leads.
static bool is_in_round(const struct node *node, const struct batch *batch)
{
    const struct leading *leading = batch_term(node, batch);

    return batch->state == BATCH_APPLIES || batch_is_termless(batch) ||
           (batch->state >= BATCH_READS && leading && leading->phase == TERM_LEADS);
}

static enum quorum_verdict batch_verdict(struct node *node, struct batch *batch)
{
    if (batch->is_recovered && era_has_folded(node, buffer_slice(&batch->proposal)))
        return QUORUM_MET; // a crash has reopened it, and replicas now refuse such old dots
    // Programs read the local replica, so its writes must be durable as well.
    return batch->state == (batch->runs_programs ? BATCH_CONFIRMS : BATCH_READS)
               ? round_verdict(node, &batch->poll)
               : round_verdict_kept(node, &batch->poll);
}

static void round_end(struct node *node, struct batch *batch)
{
    if (batch->state == BATCH_READS && batch->room.queue && !room_suffices(node, batch))
        room_await(node, batch);
    else if (batch->state < BATCH_ACCEPTS)
        batch->steps->read_end(node, batch);
    else if (batch->state == BATCH_ACCEPTS)
        propose_apply(node, batch);
    else
        batch->steps->apply_end(node, batch);
}

// Decides after each answer, lost connection or timer. Without a majority, a task whose write was
// proposed gets TIMEOUT, because a later term may recover it. The others get UNAVAILABLE.
void propose_settle(struct node *node, struct op *op)
{
    struct batch *batch = (struct batch *)op;
    enum quorum_verdict verdict;

    if (!is_in_round(node, batch))
        return;
    verdict = batch_verdict(node, batch);
    if (verdict == QUORUM_MET)
        round_end(node, batch);
    else if (verdict == QUORUM_IMPOSSIBLE && batch_term(node, batch))
        term_fail(node, batch_term(node, batch));
    else if (verdict == QUORUM_IMPOSSIBLE)
        batch_lacks_majority(node, batch);
    else if (batch->state < BATCH_ACCEPTS && !batch->checks_clock && round_lacks(&batch->poll))
        propose_ask(node, batch);
}

void propose_ask(struct node *node, struct batch *batch)
{
    if (batch->state < BATCH_ACCEPTS)
        batch->steps->read_ask(node, batch, false);
    else if (batch->state == BATCH_ACCEPTS)
        accept_ask(node, batch, round_due(node, &batch->poll) && batch_accepts_first(batch));
    else
        apply_ask(node, batch);
}

static void propose_timer(struct node *node, struct op *op)
{
    struct batch *batch = (struct batch *)op;

    if (batch->state == BATCH_MOVED)
        moved_ask(node, batch);
    else if (is_in_round(node, batch))
        propose_ask(node, batch);
    propose_settle(node, op);
}

// The term ends too, which restarts a read or accept round.
static void propose_owners_changed(struct node *node, struct op *op)
{
    struct batch *batch = (struct batch *)op;

    batch_renew(node, batch);
    if (batch->state == BATCH_APPLIES)
        propose_apply(node, batch);
    else if (divided_proposal(node, batch))
        batch_fail(node, batch, ERR_UNAVAILABLE, "the shard has doubled: nothing was done; retry");
    else if (batch->state == BATCH_MOVED)
        moved_begin(node, batch);
}

const struct batch_steps key_steps = {
    .read_answer = MESSAGE_OBJECT,
    .read_ask = read_ask,
    .count = count_answer,
    .read_end = read_end,
    .apply_end = apply_end,
    .moved_end = propose_finish,
};

const struct op_form propose_form = {
    .kind = OP_BATCH,
    .size = sizeof(struct batch),
    .buffers = {offsetof(struct batch, proposal), offsetof(struct batch, parts)},
    .answers = {MESSAGE_OBJECT, MESSAGE_DIFFED, MESSAGE_DECIDED, MESSAGE_APPLIED,
                MESSAGE_FORWARDED},
    .answered = propose_answered,
    .peer_gone = poll_peer_gone,
    .settle = propose_settle,
    .look = propose_timer,
    .timed_out = batch_prolong,
    .renewed = propose_owners_changed,
};
