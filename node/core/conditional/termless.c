// SPDX-License-Identifier: Apache-2.0
// A program whose term is stalled is declined, and its client's node sends it again. It then gets a
// batch of its own, which is in no line and has the one state READS. If it writes, it is postponed.
#include "node/core/conditional/termless.h"

#include "node/core/conditional/execute.h"
#include "node/core/conditional/moved.h"
#include "node/core/conditional/programs.h"
#include "node/core/conditional/region_wait.h"
#include "node/core/runtime/disk_watch.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/peers.h"

enum {
    TERM_PATIENCE_US = 500000, // after which a stalled disk counts as the reason for a late term
    TERM_LOOK_US = 50000,
    TERMLESS_US = 400000 // that a program which may write holds its locks without a term
};

// Conditional commands are linearizable even if they write nothing, and increments always write.
void termless_watch(struct node *node, struct task *task)
{
    const struct program program = program_of(task_request(task));
    uint64_t peer = task->poll.op.origin.peer;

    if (task->poll.op.method == METHOD_GET ||
        (!term_leads(node, task->poll.key.shard) && program.need != NEED_CONDITIONAL &&
         program.need != NEED_INCREMENT && !(program.retry & RETRY_AWAITS_TERM) &&
         (!peer || peer_is_linked(node, peer))))
        op_look_at(node, &task->poll.op, node->now_us + TERM_LOOK_US);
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
void termless_task_look(struct node *node, struct op *op)
{
    struct task *task = (struct task *)op;
    struct batch *batch = (struct batch *)task->rounds;

    if (batch->poll.op.form == &region_wait_form)
        return;
    if (batch_is_termless(batch) ||
        (!task->dot.counter && term_is_stalled(node, term_find(node, batch->poll.key.shard)))) {
        execute_decline(node, task, batch_is_termless(batch) ? PROGRAM_POSTPONED : PROGRAM_STALLED);
        batch_shrunk(node, batch);
    } else {
        op_look_at(node, op, node->now_us + TERM_LOOK_US);
    }
}

static void termless_timer(struct node *node, struct op *op)
{
    propose_ask(node, (struct batch *)op);
    propose_settle(node, op);
}

static void termless_owners_changed(struct node *node, struct op *op)
{
    batch_renew(node, (struct batch *)op);
    moved_hand_over(node, (struct batch *)op);
}

static const struct op_form termless_form = {
    .kind = OP_BATCH,
    .size = sizeof(struct batch),
    .buffers = {offsetof(struct batch, proposal), offsetof(struct batch, parts)},
    .answers = {MESSAGE_DIFFED},
    .answered = propose_answered,
    .peer_gone = poll_peer_gone,
    .settle = propose_settle,
    .look = termless_timer,
    .timed_out = batch_prolong,
    .renewed = termless_owners_changed,
};

// A majority has every acknowledged write. Without a term, though, the program can also see a part
// of a commit that is still open.
void termless_start(struct node *node, struct task *task)
{
    struct batch *batch = batch_new(node, &termless_form, &program_steps, &task->poll.key);

    batch_add(batch, task);
    batch->term = TERM_LAST;
    if (task->poll.op.method == METHOD_PUT)
        op_look_at(node, &task->poll.op, node->now_us + TERMLESS_US);
    propose_read(node, batch, BATCH_READS);
}
