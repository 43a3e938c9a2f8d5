// SPDX-License-Identifier: Apache-2.0
// The leader of a shard runs one batch of each key at a time, and different keys in parallel.
// docs/internals/conditional-writes.md describes the protocol.
//
//     QUEUED ──▶ WAITS ──▶ READS ──▶ evaluate ──▶ ACCEPTS ──▶ APPLIES ──▶ replies
//                  │                  ▲    └─ no task writes ───────────▶ replies
//                  └─ complete.h ─────┘
//
// A batch of programs takes the same path, but may pass through CONFIRMS if none of them writes.
// A program that is too large for one proposal repeats ACCEPTS and APPLIES for each part.
//
// A majority accepts a proposal before any replica applies it. Otherwise anti-entropy could spread
// a write of a deposed leader.
//
// If a term ends during ACCEPTS, the outcome is unknown until the next term has begun. That term
// either recovers the proposal or makes it void, so the batch reads again and looks for its dot.
#include "node/core/conditional/leader.h"

#include "node/core/conditional/api.h"
#include "node/core/conditional/clock_check.h"
#include "node/core/conditional/complete.h"
#include "node/core/conditional/divided.h"
#include "node/core/conditional/evaluate.h"
#include "node/core/conditional/execute.h"
#include "node/core/conditional/moved.h"
#include "node/core/conditional/region_relay.h"
#include "node/core/conditional/region_wait.h"
#include "node/core/conditional/round.h"
#include "node/core/conditional/state.h"
#include "node/core/overlay/api.h"
#include "node/core/quorum/answer.h"
#include "node/core/quorum/deadlines.h"
#include "node/core/quorum/pool.h"
#include "node/core/quorum/read_repair.h"
#include "node/core/runtime/action.h"
#include "node/core/runtime/disk_watch.h"
#include "node/core/runtime/memory.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/reply.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/era.h"
#include "node/core/shard/first.h"
#include "node/core/shard/lag.h"
#include "node/core/time/api.h"

enum {
    TERM_PATIENCE_US = 500000, // after which a stalled disk counts as the reason for a late term
    TERM_LOOK_US = 50000,
    REGION_ASK_US = 500000, // between the questions to a region that has been slow for so long
    TERMLESS_US = 400000    // that a program which may write holds its locks without a term
};

static const struct op_form batch_form, task_form; // at the end of this file

// ---- the end of a batch -------------------------------------------------------------------------

static void apply_begin(struct node *node, struct batch *batch);

// Tasks that did not fit into the proposal form the next batch of the key.
static void batch_finish(struct node *node, struct batch *batch)
{
    struct batch *waiting =
        batch->dot.counter && cluster_has_regions(node) ? region_wait_split(node, batch) : NULL;

    if (waiting)
        apply_begin(node, waiting);
    batch_commit(node, batch);
    if (batch_first(batch)) {
        struct batch *rest = batch_new(node, &batch_form, &batch->poll.key);

        while (batch_first(batch))
            batch_add(rest, batch_first(batch));
        line_insert(batch, rest);
    }
    batch_end(node, batch);
}

static void batch_fail(struct node *node, struct batch *batch, int err, const char *text)
{
    while (batch_first(batch))
        task_reply_error(node, batch_first(batch), err, text);
    batch_end(node, batch);
}

static void batch_lacks_majority(struct node *node, struct batch *batch)
{
    batch_fail(node, batch, ERR_UNAVAILABLE, term_shortfall(node, batch->poll.key.shard));
}

static void send_back(struct node *node, const struct origin *origin, enum method method)
{
    reply_error(node, origin, method, ERR_NOT_SERVING,
                "another owner leads the shard again: nothing was done; retry");
}

// Whether this node has left the shard to a current owner, because its replica is behind.
static bool self_defers(const struct node *node, uint32_t shard)
{
    return owner_lags(node, shard, node->settings.self.id) &&
           leader_is_another(node, shard, RANKS_ALL);
}

// Another owner leads. Tasks restart there, except those whose writes may have been accepted.
static void batch_move(struct node *node, struct batch *batch)
{
    const struct leading *leading = batch_term(node, batch);

    for (struct task *task = batch_first(batch), *next; task; task = next) {
        next = task_next(task);
        if (task->dot.counter)
            continue;
        if (task->poll.op.origin.kind == ORIGIN_PEER &&
            (moved_back_earlier(node, batch) || self_defers(node, batch->poll.key.shard))) {
            send_back(node, &task->poll.op.origin, task->poll.op.method);
            task_end(node, task);
        } else {
            task_restart(node, task);
        }
    }
    if (!batch_first(batch)) {
        batch_end(node, batch);
    } else if (leading && leading->phase != TERM_YIELDS) {
        batch_fail(node, batch, ERR_TIMEOUT, NULL); // this term could still decide the proposal
    } else {
        line_leave(node, batch);
        moved_begin(node, batch);
    }
}

// ---- the apply round ----------------------------------------------------------------------------

static void apply_ask(struct node *node, struct batch *batch)
{
    struct slice commit = arena_copy(&node->arena, buffer_slice(&batch->proposal));
    struct reader rest = reader_of(commit);
    struct message message = {.kind = MESSAGE_APPLY};
    struct written first;

    check(written_next(&rest, &node->arena, &first));
    if (divided_readdress(node, batch, &first.key) || reader_left(&rest))
        message = (struct message){.kind = MESSAGE_APPLY_ALL, .payload = commit};
    else
        message.replica.delta = first.delta;
    message.replica.bucket = first.bucket;
    message.replica.key = first.key;
    round_ask(node, &batch->poll, &message, UINT32_MAX);
}

static void apply_begin(struct node *node, struct batch *batch)
{
    check(batch->number ? batch->state >= BATCH_ACCEPTS || batch->is_recovered
                        : !batch->term.number);
    trace(&batch->poll, "decided: a majority has accepted it");
    batch->state = BATCH_APPLIES;
    round_begin(node, &batch->poll);
    apply_ask(node, batch);
}

static void accept_begin(struct node *node, struct batch *batch);

// Some parts may be decided, so their program must not run again. The tasks after it have not run.
static void parts_abandon(struct node *node, struct batch *batch)
{
    for (struct task *task; (task = batch_first(batch));) {
        if (task->dot.counter)
            task_reply_error(node, task, ERR_TIMEOUT, NULL);
        else
            task_restart(node, task);
    }
    batch_end(node, batch);
}

// The batch keeps its place and its locks. In another term, others may have written the keys.
static void part_next(struct node *node, struct batch *batch)
{
    const struct leading *leading = batch_term(node, batch);
    const struct task *task = batch_first(batch);

    if (!leading || leading->phase != TERM_LEADS || !task || !task->dot.counter ||
        !program_is_replicated(node, &task->levels, &batch->poll)) {
        parts_abandon(node, batch);
        return;
    }
    region_wait_note_part(node, batch);
    queue_remove(&batch->open);
    batch->number = batch->proposal.size = 0;
    overlay_next_part(node, buffer_slice(&batch->parts), &batch->parts_at, &batch->proposal);
    accept_begin(node, batch);
}

static bool awaits_owners(struct node *node, struct batch *batch)
{
    return (cluster_has_regions(node) && region_wait_in_round(node, batch)) ||
           execute_awaits_owners(node, batch);
}

static void apply_end(struct node *node, struct batch *batch)
{
    struct leading *leading = batch_term(node, batch);
    struct poll *poll = &batch->poll;
    bool has_more = batch->parts_at < batch->parts.size;

    for (const struct task *task = batch_first(batch); task; task = task_next(task)) {
        if (task->dot.counter && program_add_fallbacks(node, &task->levels, poll))
            apply_ask(node, batch);
    }
    if (batch->runs_programs && awaits_owners(node, batch))
        return;
    // The next part needs a number, and only the oldest open proposal frees one.
    if (has_more && leading && leading->phase == TERM_LEADS &&
        batch->number > leading->settled + 1 && !term_has_room(node, leading, 0))
        return;
    if (leading) {
        complete_note_applied(node, batch);
        term_applied(node, leading, batch->number, batch->proposal.size);
        room_offer(node, &leading->waiting);
    }
    trace(poll, "written: %u of %u owners have it", quorum_count(&poll->quorum), poll->owner_count);
    if (has_more)
        part_next(node, batch);
    else
        batch_finish(node, batch);
}

// ---- the accept round ---------------------------------------------------------------------------

// The receiver of a repeated message may have missed the term's start, and then needs all open
// proposals. Only the oldest batch sends them, or the traffic would grow with their square.
static void accept_ask(struct node *node, struct batch *batch, bool sends_all)
{
    struct leading *leading = batch_term(node, batch);
    struct open_write write = {batch->number, batch->poll.key.low, buffer_slice(&batch->proposal)};
    struct acceptor opens = {.opens = &write, .count = 1};
    struct message message;

    check(leading && leading->settled < batch->number && batch->number <= leading->number);
    if (sends_all)
        batches_list_open(node, leading, &opens);
    message = term_message(node, leading, &opens, sends_all);
    round_ask(node, &batch->poll, &message, UINT32_MAX);
}

static void accept_begin(struct node *node, struct batch *batch)
{
    check(line_is_first(batch)); // so no other proposal of the key is open
    check(batch->dot.counter && !batch->number);
    room_leave(node, batch);
    batch->number = term_open(batch_term(node, batch), batch->proposal.size);
    batch->state = BATCH_ACCEPTS;
    batch_note_open(node, batch);
    round_begin(node, &batch->poll);
    op_look_at(node, &batch->poll.op, node->now_us + ROUND_SILENT_US); // replaces the read's hedge
    accept_ask(node, batch, false);
}

// ---- the read round -----------------------------------------------------------------------------

static void read_ask(struct node *node, struct batch *batch, uint32_t count)
{
    struct message message = {.kind = MESSAGE_READ,
                              .replica.bucket = arena_copy(&node->arena, batch->poll.key.bucket),
                              .replica.key = arena_copy(&node->arena, batch->poll.key.key),
                              .replica.term = batch->term};

    if (batch->runs_programs) {
        message.kind = MESSAGE_DIFF;
        message.payload = execute_question(node, batch);
    }
    for (const struct task *task = batch_first(batch); task && !batch->is_termless;
         task = task_next(task))
        (void)forwarder_confirms(node, term_find(node, batch->poll.key.shard), task);
    round_ask(node, &batch->poll, &message, count);
}

static void read_begin(struct node *node, struct batch *batch, enum batch_state state)
{
    check(state == BATCH_READS || state == BATCH_CONFIRMS);
    batch->state = state;
    round_begin(node, &batch->poll);
    op_look_at(node, &batch->poll.op, round_hedge_us(node, queue_first(&batch->tasks)));
    clock_check_begin(node, batch);
    read_ask(node, batch, batch->poll.quorum.needed - batch->checks_clock);
    batch->recheck = (struct recheck){0};
    if (!batch->dot.counter && !batch->runs_programs && batch_only_reads(batch))
        line_leave(node, batch); // later writes are concurrent with these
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

// A batch that stays in BATCH_READS is evaluated again at its next look.
static void evaluation_end(struct node *node, struct batch *batch, enum evaluation_stop stop)
{
    check(batch->state == BATCH_READS);
    if (batch->dot.counter)
        accept_begin(node, batch);
    else if (stop == STOP_ROOM)
        room_await(node, batch);
    else if (stop == STOP_FORWARDER)
        room_leave(node, batch);
    else
        batch_shrunk(node, batch);
}

static void read_end(struct node *node, struct batch *batch)
{
    struct basis basis = {.is_confirmed = true};
    struct poll *poll = &batch->poll;
    struct object merged;

    basis.is_unanimous = answers_merge(node, poll, &merged);
    if (read_lacks_own(node, poll, &merged))
        return;
    complete_note_read(node, batch, &merged.rest);
    object_copy(&node->arena, &merged, &basis.object); // replies and repairs outlive the batch
    if (!basis.is_unanimous)
        answers_repair(node, poll, &basis.object);
    if (batch->dot.counter && clock_contains(&merged.rest, batch->dot)) {
        trace(poll, "already decided in the previous term");
        batch_finish(node, batch);
        return;
    }
    batch_void(batch);
    basis.object = deadlines_of_read(node, poll, &basis.object);
    evaluation_end(node, batch, evaluate(node, batch, &basis));
}

// A leader that lacks too much of a key soon reports its lag, and a current owner takes over. If
// none has after half of their time, the programs run, and those that use the key are declined.
// Returns false if they should run now.
static bool missed_await(struct node *node, struct batch *batch)
{
    enum missed missed = execute_missed(node, batch);
    const struct task *first = batch_first(batch);

    if (missed == MISSED_FETCHED || !first ||
        op_age_us(node, &first->poll.op) >= op_left_us(node, &first->poll.op))
        return false;
    room_leave(node, batch);
    if (missed == MISSED_REPAIRED)
        read_begin(node, batch, BATCH_READS);
    else if (self_defers(node, batch->poll.key.shard))
        batch_move(node, batch);
    return true;
}

// Another term has recovered the batch's proposal, and waited only for a majority. Programs that
// need more owners repeat the apply round, outside any term.
static void recovered_finish(struct node *node, struct batch *batch)
{
    for (const struct task *task = batch_first(batch); task; task = task_next(task)) {
        if (task->dot.counter && (task->levels.write.replicas || task->levels.is_regional ||
                                  task->levels.awaits_first)) {
            batch->term = (struct term){0};
            apply_begin(node, batch);
            return;
        }
    }
    batch_finish(node, batch);
}

// A node that remains a working owner can still meet the levels of a decided batch.
static void moved_finish(struct node *node, struct batch *batch)
{
    uint32_t shard = batch->poll.key.shard;

    if (!batch->dot.counter)
        batch_move(node, batch);
    else if (node_serves(node, shard) && !node->draining && !self_steps_aside(node, shard))
        recovered_finish(node, batch);
    else
        batch_finish(node, batch);
}

static void diff_end(struct node *node, struct batch *batch)
{
    enum evaluation_stop stop;
    struct batch *waiting;

    if (execute_was_decided(node, batch)) {
        recovered_finish(node, batch);
        return;
    }
    batch_void(batch);
    if (awaits_owners(node, batch)) {
        read_ask(node, batch, UINT32_MAX);
        return;
    }
    waiting = cluster_has_regions(node) ? region_wait_split(node, batch) : NULL;
    if (waiting) {
        read_begin(node, waiting, BATCH_READS);
        read_ask(node, waiting, UINT32_MAX);
        batch_shrunk(node, batch);
        return;
    }
    if (missed_await(node, batch) || (batch->poll.relayed && region_relay_recheck(node, batch)))
        return;
    stop = execute(node, batch);
    if (batch->dot.counter || !batch_first(batch) || !batch_first(batch)->held.size) {
        evaluation_end(node, batch, stop);
    } else if (batch->is_termless || execute_is_confirmed(node, batch)) {
        batch_finish(node, batch);
    } else {
        room_leave(node, batch);
        read_begin(node, batch, BATCH_CONFIRMS);
    }
}

// ---- starting a batch ---------------------------------------------------------------------------

// Only a majority can confirm the term, so a batch in which no task writes still needs its read.
static void batch_run(struct node *node, struct batch *batch)
{
    struct basis basis = {.is_unanimous = true};

    if (!batch->dot.counter && batch_first(batch)->poll.op.method != METHOD_GET &&
        complete_read(node, batch, &basis.object)) {
        (void)evaluate(node, batch, &basis);
        if (batch->dot.counter) {
            accept_begin(node, batch);
            return;
        }
        batch_void(batch);
    }
    if (batch_first(batch))
        read_begin(node, batch, BATCH_READS);
    else
        batch_end(node, batch);
}

static void batch_start(struct node *node, struct batch *batch)
{
    uint32_t shard = batch->poll.key.shard;
    struct leading *leading = term_find(node, shard);
    const char *text = NULL;
    int err = 0;

    check(line_is_first(batch) && !batch->number);
    batch->state = BATCH_WAITS;
    if (!batch_first(batch) || !node_serves(node, shard)) {
        batch_move(node, batch);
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
        return;
    batch->term = leading->term;
    batch_restart_withdrawn(node, batch);
    if (batch_first(batch))
        batch_run(node, batch);
    else
        batch_end(node, batch);
}

// A majority has every acknowledged write. Without a term, though, the program can also see a part
// of a commit that is still open.
static void termless_start(struct node *node, struct task *task)
{
    struct batch *batch = batch_new(node, &batch_form, &task->poll.key);

    batch_add(batch, task);
    batch->is_termless = true;
    batch->term = TERM_LAST;
    if (task->poll.op.method == METHOD_PUT)
        op_look_at(node, &task->poll.op, node->now_us + TERMLESS_US);
    read_begin(node, batch, BATCH_READS);
}

// Conditional commands are linearizable even if they write nothing, and increments always write.
static bool may_skip_term(const struct node *node, const struct task *task)
{
    const struct program program = program_of(task_request(task));
    uint64_t peer = task->poll.op.origin.peer;

    return task->poll.op.method == METHOD_GET ||
           (!term_leads(node, task->poll.key.shard) && program.need != NEED_CONDITIONAL &&
            program.need != NEED_IF_STRICT && !(program.retry & RETRY_AWAITS_TERM) &&
            (!peer || peer_is_linked(node, peer)));
}

void leader_start(struct node *node, const struct origin *origin, const struct request *request,
                  const struct key *key, const struct bucket_properties *properties)
{
    struct batch *batch = batch_find_open(node, key, request_is_program(request));
    const char *text = NULL;
    int err = task_check(node, request, key->shard, &text);
    struct task *task;

    if (err) {
        reply_error(node, origin, request->method, err, text);
        return;
    }
    if (origin->kind == ORIGIN_PEER && moved_back(node, key->shard)) {
        send_back(node, origin, request->method);
        return;
    }
    if ((request->method != METHOD_GET || request_is_program(request)) && clocks_wait(node)) {
        clocks_park(node, origin, request);
        return;
    }
    task = task_new(node, &task_form, origin, request, key);
    task_set_properties(node, task, properties);
    if (request_is_program(request) && program_of(request).retry & RETRY_WITHOUT_TERM) {
        termless_start(node, task);
        return;
    }
    if (!term_leads(node, key->shard))
        task_withdraw(node, task);
    if (request_is_program(request) && may_skip_term(node, task))
        op_look_at(node, &task->poll.op, node->now_us + TERM_LOOK_US);
    if (batch) {
        batch_add(batch, task);
        return;
    }
    batch = batch_new(node, &batch_form, key);
    batch_add(batch, task);
    line_append(node, batch);
    if (line_is_first(batch))
        batch_start(node, batch);
}

// ---- answers and timers -------------------------------------------------------------------------

// A decided proposal is applied in any case. Other rounds count only while their term leads.
static bool is_in_round(const struct node *node, const struct batch *batch)
{
    const struct leading *leading = batch_term(node, batch);

    return batch->state == BATCH_APPLIES || batch->is_termless ||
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
    if (batch->state == BATCH_APPLIES)
        apply_end(node, batch);
    else if (batch->state == BATCH_ACCEPTS)
        apply_begin(node, batch);
    else if (batch->state == BATCH_CONFIRMS)
        batch_finish(node, batch);
    else if (batch->room.queue && !room_suffices(node, batch))
        room_await(node, batch);
    else if (batch->runs_programs)
        diff_end(node, batch);
    else
        read_end(node, batch);
}

static void batch_settle(struct node *node, struct op *op)
{
    struct batch *batch = (struct batch *)op;
    enum quorum_verdict verdict;

    if (batch->awaits_region) {
        if (region_wait_settle(node, batch))
            apply_begin(node, batch);
        return;
    }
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
        read_ask(node, batch, UINT32_MAX);
}

static bool is_awaited(struct node *node, const struct batch *batch, const struct message *message)
{
    if (batch->state < BATCH_READS)
        return false;
    if (batch->state >= BATCH_ACCEPTS)
        return message->kind == (batch->state == BATCH_ACCEPTS ? MESSAGE_DECIDED : MESSAGE_APPLIED);
    if (!batch->runs_programs)
        return message->kind == MESSAGE_OBJECT;
    return message->kind == MESSAGE_DIFFED &&
           (message->err || !diff_decode(message->payload, &node->arena, &(struct diff){0}));
}

static void batch_answered(struct node *node, struct op *op, uint64_t from,
                           const struct message *message)
{
    struct batch *batch = (struct batch *)op;
    int rank = poll_rank(&batch->poll, from);
    bool is_recheck = false;

    if (batch->state == BATCH_MOVED && moved_answered(node, batch, from, message)) {
        moved_finish(node, batch);
        return;
    }
    if (!is_awaited(node, batch, message) || rank < 0)
        return;
    if (message->err == ERR_PRECONDITION) {
        if (batch_term(node, batch))
            term_yield(node, batch_term(node, batch), message->ballot);
        return;
    }
    if (batch->poll.relayed >> rank & 1 && !message->err) // a direct answer counts for more
        round_drop_relayed(&batch->poll, (uint32_t)rank);
    if (batch->state == BATCH_READS && !message->err) {
        if (!memory_admits_answer(node, op, message->payload.size))
            return; // the owner is asked again
        if (batch->poll.answers[rank].state != ANSWER_OK)
            answer_keep(node, &batch->poll, (uint32_t)rank, message->payload);
        is_recheck = region_relay_rechecked(node, batch, (uint32_t)rank, message->payload);
    }
    if (round_answered(node, &batch->poll, from, message->err) || is_recheck)
        batch_settle(node, op);
}

static void batch_look(struct node *node, struct op *op)
{
    struct batch *batch = (struct batch *)op;

    if (batch->state == BATCH_MOVED)
        moved_ask(node, batch);
    if (!is_in_round(node, batch))
        return;
    if (batch->awaits_region && op_age_us(node, op) >= REGION_ASK_US &&
        !node_once_in(node, &batch->asked_us, REGION_ASK_US)) {
        batch_settle(node, op);
        return;
    }
    if (batch->state < BATCH_ACCEPTS)
        read_ask(node, batch, UINT32_MAX);
    else if (batch->state == BATCH_ACCEPTS)
        accept_ask(node, batch, round_due(node, &batch->poll) && batch_accepts_first(batch));
    else
        apply_ask(node, batch);
    batch_settle(node, op);
}

static void batch_renewed(struct node *node, struct op *op)
{
    struct batch *batch = (struct batch *)op;

    batch->poll.generation = owners_generation(node, batch->poll.key.shard);
    node->conditional->terms_changed = true;
    for (struct task *task = batch_first(batch); task; task = task_next(task)) {
        task->relay = (struct relaying){0}; // the ranks have changed
        task->late = 0;
    }
    if (batch->state == BATCH_APPLIES)
        apply_begin(node, batch);
    else if (batch->is_termless)
        batch_move(node, batch);
    else if (divided_proposal(node, batch))
        batch_fail(node, batch, ERR_UNAVAILABLE, "the shard has doubled: nothing was done; retry");
    else if (batch->state == BATCH_MOVED)
        moved_begin(node, batch);
}

// Whether a term is late, and a majority could answer reads because only stalled disks delay it.
static bool term_is_stalled(const struct node *node, const struct leading *leading)
{
    uint32_t readers = 0;

    if (!leading || leading->phase > TERM_BEGINS ||
        node->now_us - leading->asked_us < TERM_PATIENCE_US)
        return false;
    for (uint32_t rank = 0; rank < leading->poll.answer_count; rank++) {
        const struct answer *answer = &leading->poll.answers[rank];

        readers += answer->state == ANSWER_OK || disk_is_stalled(node, answer->node);
    }
    return readers >= leading->poll.quorum.needed;
}

// A run without a term is not atomic, so a program waits if its term is late for any other reason.
static void task_look(struct node *node, struct op *op)
{
    struct task *task = (struct task *)op;
    struct batch *batch = (struct batch *)task->rounds;

    if (batch->awaits_region)
        return;
    if (batch->is_termless ||
        (!task->dot.counter && term_is_stalled(node, term_find(node, batch->poll.key.shard)))) {
        execute_decline(node, task, batch->is_termless ? PROGRAM_POSTPONED : PROGRAM_STALLED);
        batch_shrunk(node, batch);
    } else {
        op_look_at(node, op, node->now_us + TERM_LOOK_US);
    }
}

static void task_timed_out(struct node *node, struct op *op)
{
    struct task *task = (struct task *)op;
    struct batch *batch = (struct batch *)task->rounds;

    task_time_out(node, task);
    batch_shrunk(node, batch);
}

// ---- changes of term ----------------------------------------------------------------------------

// The proposals that a term recovers are decided. They go before all requests for their keys.
static void recovered_apply(struct node *node, struct leading *leading)
{
    struct acceptor recovered;

    term_take_found(node, leading, &recovered);
    for (uint32_t i = 0; i < recovered.count; i++) {
        struct batch *batch = batch_new_recovered(node, &batch_form, &recovered.opens[i]);

        batch->term = leading->term;
        line_prepend(node, batch);
        batch_note_open(node, batch);
        apply_begin(node, batch);
    }
}

// Whether this node has lost the shard, or has yielded to an owner that precedes it. A forwarded
// request usually stays, because its sender may be unable to reach that owner.
static bool belongs_elsewhere(const struct node *node, const struct batch *batch,
                              const struct origin *origin)
{
    uint32_t shard = batch->poll.key.shard;
    const struct leading *leading = term_find(node, shard);

    if (!node_serves(node, shard))
        return true;
    return leading && leading->phase == TERM_YIELDS &&
           (!batch->dot.counter || moved_successor(node, shard)) &&
           (origin->kind != ORIGIN_PEER || peer_knows_shutdown(node, origin->peer) ||
            self_steps_aside(node, shard) || moved_back(node, shard)) &&
           !leader_is_self(node, shard);
}

// A leader with a stalled disk cannot even apply a decided proposal. The next term recovers it.
static bool is_handed_over(const struct node *node, const struct batch *batch)
{
    return self_steps_aside(node, batch->poll.key.shard) &&
           belongs_elsewhere(node, batch, &batch->poll.op.origin);
}

// Removes the tasks that should not wait for the next term. Returns whether the batch should.
static bool batch_stays(struct node *node, struct batch *batch)
{
    for (struct task *task = batch_first(batch), *next; task; task = next) {
        next = task_next(task);
        if (task->poll.op.origin.kind == ORIGIN_NONE)
            task_end(node, task);
        else if (!belongs_elsewhere(node, batch, &task->poll.op.origin))
            continue;
        else if (task->dot.counter)
            return false;
        else
            task_restart(node, task);
    }
    return batch_first(batch) != NULL;
}

// A term has begun or ended. A read or accept round of a term that has ended starts again.
static void batch_follow(struct node *node, struct op *op)
{
    struct batch *batch = (struct batch *)op;
    const struct leading *leading = term_find(node, batch->poll.key.shard);
    bool has_failed = leading && leading->phase == TERM_FAILED;
    bool leads = batch_term(node, batch) && leading && leading->phase == TERM_LEADS;

    if (batch->is_termless)
        return;
    batch_withdraw(node, batch);
    if (batch->state < BATCH_WAITS || (batch->state > BATCH_WAITS && leads) ||
        (batch->state == BATCH_APPLIES && !has_failed && !is_handed_over(node, batch)))
        return;
    batch->number = 0;
    if (batch->parts.size) {
        parts_abandon(node, batch);
    } else if (!batch_stays(node, batch)) {
        batch_move(node, batch);
    } else if (has_failed) {
        batch_lacks_majority(node, batch);
    } else {
        if (!batch->turn.queue) // reads must not overtake a proposal that the next term recovers
            line_append(node, batch);
        if (line_is_first(batch))
            batch_start(node, batch);
    }
}

static void terms_follow(struct node *node, enum term_phase phase)
{
    const struct buffer *ids = &node->conditional->elections;

    for (size_t at = 0; at < ids->size; at += sizeof(uint64_t)) {
        struct leading *leading = (struct leading *)op_find(node, bytes_u64(ids->data + at));

        if (!leading || leading->phase != phase)
            continue;
        if (phase == TERM_FAILED)
            poll_end(node, &leading->poll);
        else if (leading->opens.size)
            recovered_apply(node, leading);
    }
}

static void batches_visit(struct node *node, void (*visit)(struct node *node, struct op *op))
{
    size_t count;
    const uint64_t *ids = ops_of(node, OP_BATCH, &count);

    for (size_t i = 0; i < count; i++) {
        struct op *op = op_find(node, ids[i]);

        if (op)
            visit(node, op);
    }
}

void leader_cede(struct node *node, uint32_t shard)
{
    struct leading *leading = term_find(node, shard);
    const uint64_t *ids;
    size_t count;

    if (!leading || leading->phase == TERM_LEADS)
        return;
    ids = ops_of(node, OP_BATCH, &count);
    for (size_t i = 0; i < count; i++) {
        struct batch *batch = (struct batch *)op_find(node, ids[i]);

        if (batch->poll.key.shard != shard || batch->state > BATCH_WAITS)
            continue;
        batch_restart_withdrawn(node, batch);
        batch_shrunk(node, batch);
    }
    leading->wanted = false; // the remaining batches set it again
    node->conditional->terms_changed = true;
}

// The next leader waits for every program that a slow node runs, so queued ones are routed again.
static bool predates_step_aside(const struct node *node, const struct batch *batch)
{
    return node->is_aside && batch->runs_programs && !batch->dot.counter &&
           batch->poll.op.started_us < node->aside_changed_us;
}

// A recovered proposal may have taken the first place since the batch was scheduled.
static void turn_take(struct node *node, struct batch *batch)
{
    if (batch->room.queue)
        batch_settle(node, &batch->poll.op);
    else if (batch->state == BATCH_WAITS) // the proposal that barred it has been applied
        batch_follow(node, &batch->poll.op);
    else if (!line_is_first(batch) || batch->state != BATCH_QUEUED)
        return;
    else if (is_handed_over(node, batch) || moved_back(node, batch->poll.key.shard) ||
             predates_step_aside(node, batch))
        batch_move(node, batch);
    else
        batch_start(node, batch);
}

void leader_step(struct node *node)
{
    struct conditional_state *state = node->conditional;

    if (clocks_take_heard(node) && state->awaits_forwarder) {
        state->awaits_forwarder = false;
        batches_visit(node, batch_settle);
    }
    while (state->terms_changed || state->turns.size) {
        if (state->terms_changed) {
            state->terms_changed = false;
            terms_follow(node, TERM_BEGUN);
            batches_visit(node, batch_follow);
            terms_follow(node, TERM_FAILED);
        }
        for (size_t at = 0; at < state->turns.size; at += sizeof(uint64_t)) {
            struct op *op;
            uint64_t id;

            memcpy(&id, state->turns.data + at, sizeof id);
            op = op_find(node, id);
            if (op)
                turn_take(node, (struct batch *)op);
        }
        state->turns.size = 0;
    }
    state->elections.size = 0;
}

bool leader_take_corrupt(struct node *node, uint64_t *out_low)
{
    struct buffer *groups = &node->conditional->corrupt;

    if (!groups->size)
        return false;
    groups->size -= sizeof *out_low;
    *out_low = bytes_u64(groups->data + groups->size);
    return true;
}

static const struct op_form task_form = {
    .kind = OP_TASK,
    .size = sizeof(struct task),
    .buffers = {offsetof(struct task, request), offsetof(struct task, held)},
    .look = task_look,
    .timed_out = task_timed_out,
};

static const struct op_form batch_form = {
    .kind = OP_BATCH,
    .size = sizeof(struct batch),
    .buffers = {offsetof(struct batch, proposal), offsetof(struct batch, parts)},
    .answers = {MESSAGE_OBJECT, MESSAGE_DIFFED, MESSAGE_DECIDED, MESSAGE_APPLIED,
                MESSAGE_FORWARDED},
    .answered = batch_answered,
    .peer_gone = poll_peer_gone,
    .settle = batch_settle,
    .look = batch_look,
    .timed_out = batch_prolong,
    .renewed = batch_renewed,
};
