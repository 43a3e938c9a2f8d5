// SPDX-License-Identifier: Apache-2.0
// A batch of Redis programs passes through the rounds of propose.c. It reads diffs of many keys
// instead of one key, and its rounds may wait for more than a majority (levels.h).
//
//   READS ──▶ execute ──▶ ACCEPTS ──▶ APPLIES ──▶ replies
//                │           ▲───────────┘ for each further part of a large commit
//                └─ no write ─▶ CONFIRMS the term, unless no replica has changed ──▶ replies
//
// Before it executes or replies, it passes the tasks that still need their region to region_wait.c.
#include "node/core/conditional/programs.h"

#include "node/core/conditional/clock_check.h"
#include "node/core/conditional/execute.h"
#include "node/core/conditional/moved.h"
#include "node/core/conditional/region_relay.h"
#include "node/core/conditional/region_wait.h"
#include "node/core/conditional/round.h"
#include "node/core/overlay/api.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/first.h"

static void finish(struct node *node, struct batch *batch);
static void recovered_finish(struct node *node, struct batch *batch);

// ---- READS and CONFIRMS -------------------------------------------------------------------------

static void read_ask(struct node *node, struct batch *batch, bool is_first)
{
    const struct message read = {.kind = MESSAGE_DIFF, .payload = execute_question(node, batch)};

    if (is_first) {
        batch->recheck = (struct recheck){0};
        clock_check_begin(node, batch);
    }
    propose_send_read(node, batch, read,
                      is_first ? (uint32_t)batch->poll.quorum.needed - batch->checks_clock
                               : UINT32_MAX);
}

static bool count_answer(struct node *node, struct batch *batch, uint32_t rank,
                         const struct message *answer)
{
    struct poll *round = &batch->poll;
    bool has_diff = answer->kind == MESSAGE_DIFFED && !answer->err, is_recheck;

    if (has_diff && diff_decode(answer->payload, &node->arena, &(struct diff){0}))
        return false;
    if (round->relayed >> rank & 1 && !answer->err) // a direct answer counts for more
        round_drop_relayed(round, rank);
    if (!propose_keep(node, batch, rank, answer))
        return false;
    is_recheck = has_diff && batch->state == BATCH_READS &&
                 region_relay_rechecked(node, batch, rank, answer->payload);
    return round_answered(node, round, round->answers[rank].node, answer->err) || is_recheck;
}

static bool awaits_owners(struct node *node, struct batch *batch)
{
    return (cluster_has_regions(node) && region_wait_in_round(node, batch)) ||
           execute_awaits_owners(node, batch);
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
        propose_read(node, batch, BATCH_READS);
    else if (moved_for_lag(node, batch->poll.key.shard))
        moved_hand_over(node, batch);
    return true;
}

static void run(struct node *node, struct batch *batch)
{
    enum evaluation_stop stop = execute(node, batch);

    if (batch_has_proposal(batch) || !batch_first(batch) || !batch_first(batch)->held.size) {
        propose_evaluated(node, batch, stop);
    } else if (batch_is_termless(batch) || execute_is_confirmed(node, batch)) {
        propose_finish(node, batch);
    } else {
        room_leave(node, batch);
        propose_read(node, batch, BATCH_CONFIRMS);
    }
}

static void read_end(struct node *node, struct batch *batch)
{
    if (batch->state == BATCH_CONFIRMS) {
        propose_finish(node, batch);
        return;
    }
    check(batch->state == BATCH_READS);
    if (execute_was_decided(node, batch)) {
        recovered_finish(node, batch);
        return;
    }
    batch_void(batch);
    if (awaits_owners(node, batch))
        propose_ask(node, batch);
    else if (cluster_has_regions(node) && region_wait_split(node, batch))
        batch_shrunk(node, batch);
    else if (!missed_await(node, batch) &&
             !(batch->poll.relayed && region_relay_recheck(node, batch)))
        run(node, batch);
}

// ---- APPLIES, and commits in parts --------------------------------------------------------------

void programs_abandon_parts(struct node *node, struct batch *batch)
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
        !program_may_write(node, &task->levels, &batch->poll)) {
        programs_abandon_parts(node, batch);
        return;
    }
    region_wait_note_part(node, batch);
    queue_remove(&batch->open);
    batch->number = batch->proposal.size = 0;
    overlay_next_part(node, buffer_slice(&batch->parts), &batch->parts_at, &batch->proposal);
    propose_accept(node, batch);
}

static void apply_end(struct node *node, struct batch *batch)
{
    struct leading *leading = batch_term(node, batch);
    bool has_more = batch->parts_at < batch->parts.size;

    if (awaits_owners(node, batch))
        return;
    // The next part needs a number, and only the oldest open proposal frees one.
    if (has_more && leading && leading->phase == TERM_LEADS &&
        batch->number > leading->settled + 1 && !term_has_room(node, leading, 0))
        return;
    propose_applied(node, batch);
    if (has_more)
        part_next(node, batch);
    else
        finish(node, batch);
}

static void finish(struct node *node, struct batch *batch)
{
    check(batch_has_proposal(batch));
    if (cluster_has_regions(node))
        (void)region_wait_split(node, batch);
    propose_finish(node, batch);
}

// ---- a commit that another term has decided -----------------------------------------------------

// Another term has recovered the batch's proposal, and waited only for a majority. Programs that
// need more owners repeat the apply round, outside any term.
static void recovered_finish(struct node *node, struct batch *batch)
{
    for (const struct task *task = batch_first(batch); task; task = task_next(task)) {
        if (task->dot.counter && (task->levels.write.replicas || task->levels.is_regional ||
                                  task->levels.awaits_first)) {
            batch->term = (struct term){0};
            propose_apply(node, batch);
            return;
        }
    }
    finish(node, batch);
}

// A node that remains a working owner can still meet the levels of a decided batch.
static void moved_finish(struct node *node, struct batch *batch)
{
    uint32_t shard = batch->poll.key.shard;

    if (node_serves(node, shard) && !node->draining && !self_steps_aside(node, shard))
        recovered_finish(node, batch);
    else
        finish(node, batch);
}

const struct batch_steps program_steps = {
    .read_answer = MESSAGE_DIFFED,
    .read_ask = read_ask,
    .count = count_answer,
    .read_end = read_end,
    .apply_end = apply_end,
    .moved_end = moved_finish,
};
