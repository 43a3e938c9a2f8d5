// SPDX-License-Identifier: Apache-2.0
// The leader of a shard: of several writes that state a condition one wins. It does one request of
// a key after the other, keys side by side:
//
//     READ {term} ──▶ a majority answers ──▶ judged: no, or a read ──▶ reply
//                                               │ yes
//     DECIDE {the write} ──▶ a majority accepts it: now it is decided
//     APPLY, as any write ──▶ a majority has applied it ──▶ reply
//
// A majority decides before anybody applies. Else a write that only some had, of a leader who is
// cut off, would be read, be gone when the next leader decides otherwise, and come back by sync.
//
// Writes of one key are pipelined: while one is applied, the next is decided and a third reads.
//
// A term that ends leaves it open whether a write under way was decided. The next one knows: its
// beginning settles all that was open before, so the key has seen the write by then, or never will.
// The task reads again, and tells its client what is true.
#include "node/core/conditional/leader.h"

#include "node/core/conditional/api.h"
#include "node/core/conditional/moved.h"
#include "node/core/conditional/premise.h"
#include "node/core/conditional/recall.h"
#include "node/core/conditional/round.h"
#include "node/core/conditional/state.h"
#include "node/core/conditional/task.h"
#include "node/core/conditional/term.h"
#include "node/core/quorum/answer.h"
#include "node/core/quorum/deadlines.h"
#include "node/core/quorum/poll.h"
#include "node/core/quorum/pool.h"
#include "node/core/quorum/read_repair.h"
#include "node/core/runtime/memory.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/park.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/queue.h"
#include "node/core/runtime/reply.h"
#include "node/core/runtime/send.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/era.h"
#include "node/core/shard/first.h"
#include "node/core/time/api.h"
#include "node/core/types/api.h"

#include <inttypes.h>

enum { CLIENTLESS_US = 5000000 }; // between looks at a write whose client has gone

static const struct op_form task_form; // at the end of this file
static void task_settle(struct node *node, struct op *op);

// ---- the end of a task --------------------------------------------------------------------------

// Whose turn it is now begins at the end of the step: where many wait and all are refused nothing
// must become deep.
static void turn_pass(struct node *node, uint64_t next)
{
    if (next)
        buffer_add(&node->conditional->turns, &next, sizeof next);
}

static void room_offer(struct node *node, const struct wait_queue *waiting)
{
    if (waiting && waiting->first)
        turn_pass(node, queue_first(waiting)->id);
}

static void room_leave(struct node *node, struct task *task)
{
    const struct wait_queue *waiting = task->room.queue;

    queue_remove(&task->room);
    room_offer(node, waiting);
}

static void task_end(struct node *node, struct task *task)
{
    room_leave(node, task);
    turn_pass(node, task_step_out(node, task));
    poll_end(node, &task->poll);
}

// Where owners may have accepted a write of it nobody can say that nothing was done.
static void task_fail(struct node *node, struct task *task, int err, const char *text)
{
    if (task->dot.counter) {
        err = ERR_TIMEOUT;
        text = "a majority of the owners stopped answering: it may still take effect; read the key "
               "with --latest to find out";
    }
    task_reply_failed(node, task, err, text);
    task_end(node, task);
}

// The owner that leads now may be another one: the request restarts. If owners may have accepted
// its write, that leader is asked first what became of it.
static void task_elsewhere(struct node *node, struct task *task)
{
    const struct leading *leading = term_find(node, task->poll.key.shard);
    struct origin origin = task->poll.op.origin;

    if (origin.kind == ORIGIN_NONE) {
        task_end(node, task);
    } else if (!task->dot.counter) {
        struct request kept = task_wish(task);
        struct request request = request_again(node, &task->poll.op, &kept);

        task_end(node, task);
        park_restart(node, &origin, &request);
    } else if (task_is_of(task, leading) && leading->phase != TERM_YIELDS) {
        task_fail(node, task, ERR_TIMEOUT, NULL); // the term goes on, and could still decide it
    } else {
        turn_pass(node, task_step_out(node, task));
        moved_begin(node, task);
    }
}

// ---- reading ------------------------------------------------------------------------------------

// A node that forwarded a write may have given it up while that was on its way, and have answered
// for the key since, by another leader. So it is asked something once the term leads: by its answer
// we have its word that it gave up, if it did. Later on any other leader must have a newer term.
static bool is_wanted_still(struct node *node, const struct task *task)
{
    uint64_t led_us = term_find(node, task->poll.key.shard)->led_us;
    const struct op *op = &task->poll.op;

    if (op->method == METHOD_GET || op->origin.kind != ORIGIN_PEER ||
        clocks_heard(node, op->origin.peer, led_us))
        return true;
    clocks_ask(node, op->origin.peer, led_us);
    return false;
}

static void read_ask(struct node *node, struct task *task, uint32_t count)
{
    struct message message = {.kind = MESSAGE_READ,
                              .replica.bucket = arena_copy(&node->arena, task->poll.key.bucket),
                              .replica.key = arena_copy(&node->arena, task->poll.key.key),
                              .replica.term = task->term};

    (void)is_wanted_still(node, task); // asks at the same time
    round_ask(node, &task->poll, &message, count);
}

static void read_begin(struct node *node, struct task *task, const struct leading *leading)
{
    task->term = leading->term;
    task->state = TASK_READS;
    round_begin(node, &task->poll);
    op_look_at(node, &task->poll.op, node->now_us + node->get_hedge.delay_us);
    read_ask(node, task, task->poll.quorum.needed);
}

// The write that comes next reads while this one is under way, and adds it to what it has read: a
// key that many write is waited for a third less. Other reads wait, and see what is done.
static void next_reads_ahead(struct node *node, const struct task *task)
{
    const struct leading *leading = term_find(node, task->poll.key.shard);
    struct task *next = (struct task *)queue_next(&task->turn);

    // Two keys may share a line; and where a term began with several writes of a key, it is open
    // which of them is done last.
    if (!next || task->found || next->poll.key.low != task->poll.key.low ||
        next->state != TASK_QUEUED || next->poll.op.method == METHOD_GET ||
        task->state < TASK_ACCEPTS || !task_is_of(task, leading) || leading->phase != TERM_LEADS)
        return;
    next->ahead = true;
    read_begin(node, next, leading);
}

// ---- deciding and applying ----------------------------------------------------------------------

static void accept_ask(struct node *node, struct task *task, bool again)
{
    struct leading *leading = term_find(node, task->poll.key.shard);
    struct open_write write = {task->number, task->poll.key.low, buffer_slice(&task->write)};
    struct acceptor opens = {.opens = &write, .count = 1};
    struct message message;

    check(task_is_of(task, leading));
    if (again)
        task_opens(node, leading, &opens);
    message = term_message(node, leading, &opens, again);
    round_ask(node, &task->poll, &message, UINT32_MAX);
}

// Writes get room in the order in which they asked for it, so small ones cannot starve a large one.
static bool task_has_room(const struct node *node, const struct task *task)
{
    const struct leading *leading = term_find(node, task->poll.key.shard);

    return (!leading->waiting.first || leading->waiting.first == &task->room) &&
           term_has_room(node, leading, task->room_size);
}

static bool task_fits(const struct node *node, struct task *task, const struct object *merged)
{
    struct request request = task_wish(task);

    task->room_size = put_renews(&request) ? versions_size(merged->versions, merged->count)
                                           : request.write.value.size;
    return task_has_room(node, task);
}

// The task stays first in its key's line, so what it has read remains current. It gives up after
// half its time, while the node that forwarded it can still learn that nothing was written.
static void room_await(struct node *node, struct task *task)
{
    struct op *op = &task->poll.op;

    if (node->now_us + op_age_us(node, op) >= op->deadline.item.key)
        task_fail(node, task, ERR_OVERLOADED,
                  "too many conditional writes are in flight for this shard: nothing was written; "
                  "retry with backoff");
    else if (!task->room.queue)
        queue_append(&term_find(node, task->poll.key.shard)->waiting, &task->room, op);
}

// Nobody waits any more, or has been told that time is up: what he was told next must stay true.
static bool is_over(const struct node *node, const struct task *task)
{
    const struct op *op = &task->poll.op;

    return op->origin.kind == ORIGIN_NONE || node->now_us >= op->deadline.item.key ||
           lease_has_ended(node, &op->origin);
}

static void task_decide(struct node *node, struct task *task, const struct object *merged)
{
    struct leading *leading = term_find(node, task->poll.key.shard);

    task->handed = false;
    room_leave(node, task);
    recall_begin(node, task);
    if (is_over(node, task)) {
        check(!task->dot.counter);
        reply_lease_ended(node, &task->poll.op.origin, task->poll.op.method);
        task_end(node, task);
        return;
    }
    task_write(node, task, merged);
    task->number = term_open(leading, task->write.size);
    task->state = TASK_ACCEPTS;
    round_begin(node, &task->poll);
    accept_ask(node, task, false);
    next_reads_ahead(node, task);
}

static void apply_ask(struct node *node, struct task *task)
{
    struct message message = {.kind = MESSAGE_APPLY};
    struct written written;

    task_written(node, task, &written);
    message.replica.bucket = written.bucket;
    message.replica.key = written.key;
    message.replica.delta = written.delta;
    round_ask(node, &task->poll, &message, UINT32_MAX);
}

static void task_apply(struct node *node, struct task *task)
{
    trace(&task->poll, "decided: a majority has accepted it");
    task->state = TASK_APPLIES;
    round_begin(node, &task->poll);
    apply_ask(node, task);
}

static void task_accepted(struct node *node, struct task *task)
{
    const struct task *next = (const struct task *)queue_next(&task->turn);

    task_apply(node, task);
    if (next && next->ahead)
        turn_pass(node, next->poll.op.id);
}

static void task_applied(struct node *node, struct task *task)
{
    struct leading *leading = term_find(node, task->poll.key.shard);

    if (task_is_of(task, leading)) {
        term_applied(node, leading, task->number, task->write.size);
        room_offer(node, &leading->waiting);
    }
    recall_end(node, task, &(struct version){.dot = task->dot}, task->poll.op.method == METHOD_PUT);
    task_hand_on(node, task);
    if (!task->found)
        task_reply_written(node, task);
    task_end(node, task);
}

// ---- judging ------------------------------------------------------------------------------------

static void task_judge(struct node *node, struct task *task)
{
    struct poll *poll = &task->poll;
    struct object answers, merged;
    bool unanimous = answers_merge(node, poll, &answers);
    bool decided = task->dot.counter && clock_contains(&answers.rest, task->dot);
    const char *why = NULL;
    struct request wish = task_wish(task);
    int err;

    object_copy(&node->arena, &answers, &merged); // the task may end before the step does
    if (!unanimous)
        answers_repair(node, poll, &merged);
    if (task->handed)
        task_add_write(node, task, &merged);
    merged = deadlines_of_read(node, poll, &merged);
    if (!decided)
        task->dot = (struct dot){0}; // what an earlier term had is void
    if (decided) {
        trace(poll, "already decided in the previous term");
        task_reply_written(node, task);
    } else if ((err = premise_refusal(node, term_find(node, poll->key.shard), &wish, &why))) {
        reply_error(node, &poll->op.origin, poll->op.method, err, why);
    } else if (poll->op.method == METHOD_GET && clocks_doubt(node, merged.versions, merged.count)) {
        struct request kept = task_wish(task);
        struct request request = request_again(node, &poll->op, &kept);

        clocks_park(node, &poll->op.origin, &request);
    } else if (poll->op.method == METHOD_GET) {
        if (unanimous)
            recall_end(node, task, merged.versions, merged.count);
        task_reply_read(node, task, &merged, unanimous);
    } else if ((why = task_refusal(node, task, &merged))) {
        task_reply_refused(node, task, &merged, unanimous, why);
    } else if (!task_fits(node, task, &merged)) {
        room_await(node, task);
        return;
    } else if (task_suits(node, task, &merged)) {
        task_decide(node, task, &merged);
        return;
    }
    task_end(node, task);
}

// The task has read ahead. Once the write before it is decided, every later term applies that
// write, so the task may build on it. The task's own write supersedes it and takes its place in the
// line, so later requests still wait until a majority has the key's newest version. A refusal waits
// for its turn, because a quorum read must find what the refusal showed. So does a write to a typed
// bucket, which also depends on this node's replica.
static void task_overtake(struct node *node, struct task *task)
{
    const struct leading *leading = term_find(node, task->poll.key.shard);
    struct task *front = (struct task *)queue_first(task->turn.queue);
    struct object answers, merged;

    if (queue_next(&front->turn) != &task->poll.op || front->state != TASK_APPLIES ||
        front->found || !task_is_of(front, leading) || leading->phase != TERM_LEADS ||
        task->dot.counter || bucket_is_typed(task->poll.key.bucket) || is_over(node, task) ||
        !is_wanted_still(node, task))
        return;
    (void)answers_merge(node, &task->poll, &answers);
    object_copy(&node->arena, &answers, &merged);
    task_add_write(node, front, &merged);
    if (task_refusal(node, task, &merged) || !task_fits(node, task, &merged))
        return;
    task->ahead = false;
    (void)task_step_out(node, front);
    task_decide(node, task, &merged);
}

// It is this one's turn. False: it has not read ahead, or what came before it came to nothing.
static bool task_goes_on(struct node *node, struct task *task)
{
    bool goes_on =
        task->ahead && task->handed && task_is_of(task, term_find(node, task->poll.key.shard));

    if (task->ahead && !goes_on)
        task->state = TASK_QUEUED;
    task->ahead = false;
    if (goes_on)
        task_settle(node, &task->poll.op);
    return goes_on;
}

// ---- what happens to a task ---------------------------------------------------------------------

// False if the write needs a read round. A stopping leader has probably been replaced.
static bool task_decide_at_once(struct node *node, struct task *task)
{
    struct request wish = task_wish(task);
    struct object own;
    const char *why;

    if (task->dot.counter || node->draining || !recall_find(node, task, &own) ||
        premise_refusal(node, term_find(node, task->poll.key.shard), &wish, &why) ||
        task_refusal(node, task, &own) || !task_fits(node, task, &own) ||
        !is_wanted_still(node, task))
        return false;
    if (task_suits(node, task, &own))
        task_decide(node, task, &own);
    else
        task_end(node, task);
    return true;
}

// It is the first of its key, and nothing of it is under way.
static void task_start(struct node *node, struct task *task)
{
    struct leading *leading = term_find(node, task->poll.key.shard);
    const char *text = NULL;
    int err = 0;

    task->state = TASK_WAITS;
    if (!node_serves(node, task->poll.key.shard)) {
        task_elsewhere(node, task);
        return;
    }
    if (!leading)
        leading = term_begin(node, task->poll.key.shard, &err, &text);
    if (!leading) {
        task_fail(node, task, err, text);
        return;
    }
    leading->used_us = node->now_us;
    leading->wanted = true;
    if (leading->phase != TERM_LEADS)
        return;
    task->term = leading->term;
    if (task->poll.op.method == METHOD_GET && task_wish(task).lock.id)
        recall_begin(node, task);
    else if (task->poll.op.method != METHOD_GET && task_decide_at_once(node, task))
        return;
    read_begin(node, task, leading);
    // Nobody waits for a read: what comes next happens after it, or beside it.
    if (task->poll.op.method == METHOD_GET)
        turn_pass(node, task_step_out(node, task));
}

// The next term will know of its write, whoever leads it. Until then nobody waits in vain.
static void task_give_up(struct node *node, struct task *task)
{
    struct leading *leading = term_find(node, task->poll.key.shard);

    if (task_is_of(task, leading))
        term_fail(node, leading);
    else
        task_fail(node, task, ERR_UNAVAILABLE, term_shortfall(node, task->poll.key.shard));
}

// What belongs to a term goes on in that one only; it is noticed at the end of the step.
static bool is_under_way(const struct node *node, const struct task *task)
{
    return task->state == TASK_APPLIES ||
           (task->state > TASK_WAITS && task_is_of(task, term_find(node, task->poll.key.shard)));
}

static enum quorum_verdict task_verdict(struct node *node, struct task *task)
{
    if (!is_under_way(node, task))
        return QUORUM_WAIT;
    if (task->found && era_has_folded(node, buffer_slice(&task->write)))
        return QUORUM_MET; // a crash has opened it again; owners may refuse it by now
    return task->state == TASK_READS ? round_verdict(node, &task->poll)
                                     : round_verdict_kept(node, &task->poll);
}

static void task_settle(struct node *node, struct op *op)
{
    struct task *task = (struct task *)op;
    enum quorum_verdict verdict = task_verdict(node, task);

    if (verdict == QUORUM_IMPOSSIBLE)
        task_give_up(node, task);
    else if (task->state == TASK_READS && verdict == QUORUM_WAIT && round_lacks(&task->poll))
        read_ask(node, task, UINT32_MAX);
    else if (verdict == QUORUM_MET && task->ahead)
        task_overtake(node, task);
    else if (verdict != QUORUM_MET || (task->state == TASK_READS && (task_overlooks(node, task) ||
                                                                     !is_wanted_still(node, task))))
        return; // another answer is wanted
    else if (task->room.queue && !task_has_room(node, task))
        room_await(node, task);
    else if (task->state == TASK_READS)
        task_judge(node, task);
    else if (task->state == TASK_ACCEPTS)
        task_accepted(node, task);
    else
        task_applied(node, task);
}

static void task_answered(struct node *node, struct op *op, uint64_t from,
                          const struct message *message)
{
    static const enum message_kind answers[] = {[TASK_READS] = MESSAGE_OBJECT,
                                                [TASK_ACCEPTS] = MESSAGE_DECIDED,
                                                [TASK_APPLIES] = MESSAGE_APPLIED};
    struct task *task = (struct task *)op;
    struct leading *leading = term_find(node, task->poll.key.shard);
    int rank = poll_rank(&task->poll, from);

    if (task->state == TASK_MOVED && moved_answered(node, task, from, message)) {
        task_elsewhere(node, task);
        return;
    }
    if (task->state < TASK_READS || message->kind != answers[task->state] || rank < 0)
        return;
    if (message->err == ERR_PRECONDITION) {
        if (task_is_of(task, leading))
            term_yield(node, leading, message->ballot);
        return;
    }
    if (message->kind == MESSAGE_OBJECT && !message->err &&
        !memory_admits_answer(node, op, message->payload.size))
        return; // the owner is asked again
    if (message->kind == MESSAGE_OBJECT && !message->err &&
        task->poll.answers[rank].state != ANSWER_OK)
        answer_keep(node, &task->poll, (uint32_t)rank, message->payload);
    if (round_answered(node, &task->poll, from, message->err))
        task_settle(node, op);
}

static void task_look(struct node *node, struct op *op)
{
    struct task *task = (struct task *)op;

    if (task->state == TASK_MOVED)
        moved_ask(node, task);
    if (!is_under_way(node, task))
        return;
    if (task->state == TASK_READS)
        read_ask(node, task, UINT32_MAX);
    else if (task->state == TASK_ACCEPTS)
        accept_ask(node, task, true);
    else if (task->state == TASK_APPLIES)
        apply_ask(node, task);
    task_settle(node, op);
}

// Its client hears of it. A write under way goes on: whoever asks for the key next must know
// whether it was done.
static void task_timed_out(struct node *node, struct op *op)
{
    struct task *task = (struct task *)op;
    bool writes = task->dot.counter;
    const char *advice = writes ? "it may still take effect; read the key with --latest to find out"
                                : "nothing was done; retry";

    task_reply_failed(node, task, writes ? ERR_TIMEOUT : ERR_UNAVAILABLE,
                      arena_text(&node->arena, "%s: no answer in %" PRIu64 " ms: %s",
                                 method_title(op->method), op_age_us(node, op) / 1000, advice));
    if (task->state < TASK_ACCEPTS) {
        task_end(node, task);
        return;
    }
    op_origin_done(node, op);
    op_expire_at(node, op, node->now_us + CLIENTLESS_US);
}

static void task_renewed(struct node *node, struct op *op)
{
    struct task *task = (struct task *)op;

    task->poll.generation = owners_generation(node, task->poll.key.shard);
    node->conditional->terms_changed = true;
    if (task->state == TASK_MOVED)
        moved_begin(node, task);
    if (task->state != TASK_APPLIES)
        return;
    round_begin(node, &task->poll); // it is decided, whoever owns the shard
    apply_ask(node, task);
}

// ---- terms that begin and end -------------------------------------------------------------------

// The writes that a term begins with are decided: each is applied by a task without a client.
static void found_apply(struct node *node, struct leading *leading)
{
    struct acceptor found;

    term_take_found(node, leading, &found);
    for (uint32_t i = 0; i < found.count; i++) {
        struct task *task = task_new_found(node, &task_form, &found.opens[i]);

        task->term = leading->term;
        task_join_first(node, task);
        task_apply(node, task);
    }
}

// This node owns the shard no more. Or an owner that goes before it took the shard back: that one
// leads, and what came from a client goes there. (What a node sent stays: the two may not reach
// each other.)
static bool is_due_elsewhere(const struct node *node, const struct task *task,
                             const struct leading *leading)
{
    const struct origin *origin = &task->poll.op.origin;

    if (!node_serves(node, task->poll.key.shard))
        return true;
    return leading && leading->phase == TERM_YIELDS &&
           (!task->dot.counter || moved_successor(node, task)) &&
           (origin->kind != ORIGIN_PEER || peer_knows_shutdown(node, origin->peer) ||
            self_steps_aside(node, task->poll.key.shard)) &&
           !leader_is_self(node, task->poll.key.shard);
}

// A leader with a stalled disk cannot even finish a write that is decided. The next term finds that
// write open and applies it.
static bool is_handed_over(const struct node *node, const struct task *task)
{
    uint32_t shard = task->poll.key.shard;

    return self_steps_aside(node, shard) && is_due_elsewhere(node, task, term_find(node, shard));
}

// A read has left the line of its key. The next term may begin with a write of that key, whose
// client was told TIMEOUT: a read that overtook it would say for good that it was not done.
static void task_start_anew(struct node *node, struct task *task)
{
    if (!task->turn.queue && task_join(node, task))
        task->state = TASK_QUEUED;
    else
        task_start(node, task);
}

// Some term has begun, or is over. Whatever was read or asked in one that is over begins anew.
static void task_follow(struct node *node, struct task *task)
{
    const struct leading *leading = term_find(node, task->poll.key.shard);
    bool fails = leading && leading->phase == TERM_FAILED;
    bool leads = leading && leading->phase == TERM_LEADS && task_is_of(task, leading);

    if (task->ahead && !leads) { // it waits for its turn as if it had not begun
        task->ahead = false;
        task->state = TASK_QUEUED;
    }
    if (task->state < TASK_WAITS ||
        (task->state == TASK_APPLIES && !fails && !is_handed_over(node, task)) ||
        (task->state != TASK_WAITS && leads))
        return;
    task->number = 0;
    if (task->poll.op.origin.kind == ORIGIN_NONE || is_due_elsewhere(node, task, leading))
        task_elsewhere(node, task);
    else if (fails)
        task_fail(node, task, ERR_UNAVAILABLE, term_shortfall(node, task->poll.key.shard));
    else
        task_start_anew(node, task);
}

static void terms_follow(struct node *node, enum term_phase phase)
{
    size_t count;
    uint64_t *ids = ops_of(node, OP_TERM, &count);

    for (size_t i = 0; i < count; i++) {
        struct leading *leading = (struct leading *)op_find(node, ids[i]);

        if (leading->phase != phase)
            continue;
        if (phase == TERM_FAILED)
            poll_end(node, &leading->poll);
        else if (leading->opens.size)
            found_apply(node, leading);
    }
}

static void tasks_follow(struct node *node)
{
    size_t count;
    uint64_t *ids = ops_of(node, OP_TASK, &count);

    for (size_t i = 0; i < count; i++) {
        struct op *op = op_find(node, ids[i]);

        if (op)
            task_follow(node, (struct task *)op);
    }
}

// Writes that were forwarded may have waited for the word of who forwarded them.
static void heard_settle(struct node *node)
{
    size_t count;
    uint64_t *ids = ops_of(node, OP_TASK, &count);

    for (size_t i = 0; i < count; i++) {
        struct op *op = op_find(node, ids[i]);

        if (op && op->origin.kind == ORIGIN_PEER)
            task_settle(node, op);
    }
}

// A term may have begun since the turn was passed, with a write of the task's key.
static void turn_take(struct node *node, struct task *task)
{
    if (task->room.queue || (task->ahead && !task_is_first(task)))
        task_settle(node, &task->poll.op);
    else if (!task_is_first(task) || task_goes_on(node, task) || task->state != TASK_QUEUED)
        return;
    else if (is_handed_over(node, task))
        task_elsewhere(node, task);
    else
        task_start(node, task);
}

void leader_step(struct node *node)
{
    if (clocks_take_heard(node) && node->conditional->terms.count)
        heard_settle(node);
    while (node->conditional->terms_changed || node->conditional->turns.size) {
        if (node->conditional->terms_changed) {
            node->conditional->terms_changed = false;
            terms_follow(node, TERM_BEGUN);
            tasks_follow(node);
            terms_follow(node, TERM_FAILED);
        }
        for (size_t at = 0; at < node->conditional->turns.size; at += sizeof(uint64_t)) {
            struct task *task;
            uint64_t id;

            memcpy(&id, node->conditional->turns.data + at, sizeof id);
            task = (struct task *)op_find(node, id);
            if (task)
                turn_take(node, task);
        }
        node->conditional->turns.size = 0;
    }
}

// ---- starting -----------------------------------------------------------------------------------

void leader_start(struct node *node, const struct origin *origin, const struct request *request,
                  const struct key *key, const struct bucket_properties *properties)
{
    const char *text = NULL;
    int err = task_wish_refusal(node, request, key->shard, &text);
    struct task *task, *front;

    if (err) {
        reply_error(node, origin, request->method, err, text);
        return;
    }
    if (request->method != METHOD_GET && clocks_wait(node)) {
        clocks_park(node, origin, request);
        return;
    }
    task = task_new(node, &task_form, origin, request, key);
    task->poll.properties = *properties;
    front = task_join(node, task);
    if (front)
        next_reads_ahead(node, front);
    else
        task_start(node, task);
}

static const struct op_form task_form = {
    .kind = OP_TASK,
    .size = sizeof(struct task),
    .buffers = {offsetof(struct task, wish), offsetof(struct task, write)},
    .answers = {MESSAGE_OBJECT, MESSAGE_DECIDED, MESSAGE_APPLIED, MESSAGE_FORWARDED},
    .answered = task_answered,
    .peer_gone = poll_peer_gone,
    .settle = task_settle,
    .look = task_look,
    .timed_out = task_timed_out,
    .renewed = task_renewed,
};
