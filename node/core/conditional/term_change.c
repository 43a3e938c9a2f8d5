// SPDX-License-Identifier: Apache-2.0
// What the batches do when a term begins, ends or moves to another node, and when their turn comes.
// Other files only record these events. leader_step acts on them at the end of the step:
//
//   a term has begun     its recovered proposals are applied, and the waiting batches start
//   a term has ended     batches in READS or ACCEPTS return to WAITS, and APPLIES continues
//   it has no majority   the batches fail
//   another node leads   tasks restart there; those with a proposed write ask for its outcome
#include "node/core/conditional/api.h"
#include "node/core/conditional/leader.h"
#include "node/core/conditional/moved.h"
#include "node/core/conditional/programs.h"
#include "node/core/conditional/state.h"
#include "node/core/quorum/pool.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/first.h"
#include "node/core/time/api.h"

static struct batch *batch_new_recovered(struct node *node, const struct open_write *write)
{
    struct reader commit = reader_of(write->bytes);
    struct written written;
    struct batch *batch;
    struct key key;

    check(written_next(&commit, &node->arena, &written));
    check(key_locate(node, written.bucket, written.key, &key) == 0);
    key.low = write->low; // with more shards than slots, the first record can be in another shard
    key.shard = key_shard(&key, node->topology->shards);
    batch = batch_new(node, &propose_form, &key_steps, &key);
    batch->is_recovered = true;
    batch->number = write->number;
    buffer_add_slice(&batch->proposal, write->bytes);
    op_account(node, &batch->poll.op, write->bytes.size);
    return batch;
}

// The proposals that a term recovers are decided. They go before all requests for their keys.
static void recovered_apply(struct node *node, struct leading *leading)
{
    struct acceptor recovered;

    term_take_found(node, leading, &recovered);
    for (uint32_t i = 0; i < recovered.count; i++) {
        struct batch *batch = batch_new_recovered(node, &recovered.opens[i]);

        batch->term = leading->term;
        line_prepend(node, batch);
        batch_note_open(node, batch);
        propose_apply(node, batch);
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
           (!batch_has_proposal(batch) || moved_successor(node, shard)) &&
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

    if (op->form != &propose_form) // the other forms have no term
        return;
    batch_withdraw(node, batch);
    if (batch->state < BATCH_WAITS || (batch->state > BATCH_WAITS && leads) ||
        (batch->state == BATCH_APPLIES && !has_failed && !is_handed_over(node, batch)))
        return;
    batch->number = 0;
    if (batch->parts.size) {
        programs_abandon_parts(node, batch);
    } else if (!batch_stays(node, batch)) {
        moved_hand_over(node, batch);
    } else if (has_failed) {
        batch_lacks_majority(node, batch);
    } else {
        if (!batch->turn.queue) // reads must not overtake a proposal that the next term recovers
            line_append(node, batch);
        if (line_is_first(batch))
            propose_start(node, batch);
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

static void batch_settle(struct node *node, struct op *op)
{
    op->form->settle(node, op);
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
    return node->is_aside && batch->runs_programs && !batch_has_proposal(batch) &&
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
        moved_hand_over(node, batch);
    else
        propose_start(node, batch);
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
