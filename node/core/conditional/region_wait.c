// SPDX-License-Identifier: Apache-2.0
// A program must read the `local` writes of its client's region, and that region must have the
// commit before the client hears of it. A round waits for the region only briefly (levels.c),
// because it blocks its slot and its keys for the clients of all regions. A task that needs longer
// moves to a batch that has no term, no locks and no place in a line:
//
//     READS ────▶ ask for diffs again ─────▶ this replica has their writes ──▶ restart and run
//                                      └───▶ otherwise ──────────────────────▶ restart and read
//     APPLIES ──▶ send the commit again ───▶ reply
//
// Half of the region's owners suffice, because they overlap each of its majorities. The task's
// timeout grows meanwhile. It does not wait for owners that are down, so scripts remain available
// in a region that has lost its replicas. A sloppy database prefers availability, so there the
// owners get only the time that healthy ones need.
#include "node/core/conditional/region_wait.h"

#include "node/core/conditional/round.h"
#include "node/core/overlay/api.h"
#include "node/core/runtime/disk_watch.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/park.h"
#include "node/core/runtime/peers.h"
#include "node/core/shard/silence.h"

enum {
    DOWN_US = 2000000,   // without a link or an answer to a probe, or with a stalled disk
    RELINK_US = 3000000, // within which a broken link returns, if the peer can be reached
    SLOPPY_US = 200000,  // beyond its round trip, for an owner of a sloppy database to answer
    LEFT_US = 1600000    // that a waiting task keeps for its remaining rounds
};

// After a partition the links return one by one, so that of the client's node may be the first.
static bool may_reconnect(const struct node *node, const struct peer *owner, const struct op *task)
{
    const struct peer *client = peer_find(node, task->origin.peer);

    if (owner->has_exited)
        return false;
    if (!node_reachable(node, owner->id) && node->now_us < owner->absent_us + DOWN_US)
        return true;
    return client && op_age_us(node, task) < RELINK_US &&
           (node->now_us < client->changed_us + RELINK_US ||
            node->now_us < client->returned_us + RELINK_US);
}

// A corrupt, incomplete or full replica can refuse for hours.
static bool is_down(const struct node *node, const struct answer *answer, const struct task *task)
{
    const struct peer *peer = peer_find(node, answer->node);
    const struct op *op = &task->poll.op;

    if (!peer || member_is_dead(node, answer->node) || answer->err == ERR_DISK_FULL)
        return true;
    if (!node_reachable(node, peer->id) || peer_is_overdue(node, peer->id, DOWN_US))
        return !may_reconnect(node, peer, op);
    if (disk_is_stalled(node, peer->id) && node->now_us >= peer->stalled_us + DOWN_US)
        return true;
    if (answer->err == ERR_NOT_SERVING && !table_find(&node->transitions, task->poll.key.shard))
        return true;
    return answer->err && answer->err != ERR_CLOSED && answer->err != ERR_OVERLOADED &&
           op_age_us(node, op) >= DOWN_US;
}

static bool is_skipped(const struct node *node, uint64_t owner, const struct task *task)
{
    return !task->poll.properties.strict && ((const struct batch *)task->rounds)->awaits_region &&
           op_age_us(node, &task->rounds->op) >= SLOPPY_US + peer_distance_us(node, owner);
}

// The ranks of the owners whose answers the task still needs.
static uint32_t awaited_by(const struct node *node, const struct task *task)
{
    const struct poll *round = task->rounds;
    uint32_t ranks;

    if (task->poll.op.origin.kind == ORIGIN_NONE)
        return 0;
    ranks = program_lacks_in_region(node, &task->levels, round, &task->poll.op.origin);
    for (uint32_t rank = 0; rank < round->owner_count; rank++) {
        const struct answer *at = &round->answers[rank];

        if (ranks >> rank & 1 && (is_down(node, at, task) || is_skipped(node, at->node, task)))
            ranks &= ~(1U << rank);
    }
    return ranks;
}

// ---- leaving the batch --------------------------------------------------------------------------

// A task whose other levels cannot be met gets its error at once.
static bool must_wait(struct node *node, const struct batch *batch, const struct task *task)
{
    const struct program_levels *levels = &task->levels;

    if (!levels->is_regional && !levels->awaits_first)
        return false;
    if (batch->dot.counter)
        return task->dot.counter && batch_meets_levels(node, batch, task) &&
               (batch->state != BATCH_APPLIES || awaited_by(node, task));
    return !task->poll.op.origin.has_read && awaited_by(node, task) &&
           program_may_run(node, levels, &batch->poll) &&
           program_may_write(node, levels, &batch->poll);
}

static struct batch *waiting_new(struct node *node, const struct batch *from)
{
    struct batch *batch = batch_new(node, from->poll.op.form, &from->poll.key);

    batch->awaits_region = batch->is_termless = batch->runs_programs = true;
    batch->asked_us = node->now_us;
    batch->dot = from->dot;
    if (batch->dot.counter) {
        buffer_add_slice(&batch->proposal, buffer_slice(&from->proposal));
        op_account(node, &batch->poll.op, batch->proposal.size);
    } else {
        batch->term = TERM_LAST;
    }
    return batch;
}

static void task_prolong(struct node *node, struct task *task)
{
    struct op *op = &task->poll.op;
    bool may_grow = op->origin.kind == ORIGIN_PEER || !lease_has_ended(node, &op->origin);

    while (may_grow && op_left_us(node, op) < LEFT_US)
        may_grow = op_prolong(node, op);
}

struct batch *region_wait_split(struct node *node, struct batch *batch)
{
    struct batch *waiting = NULL;

    for (struct task *task = batch_first(batch), *next; task; task = next) {
        next = task_next(task);
        if (!must_wait(node, batch, task))
            continue;
        if (!waiting)
            waiting = waiting_new(node, batch);
        queue_remove(&task->member);
        queue_append(&waiting->tasks, &task->member, &task->poll.op);
        task->rounds = &waiting->poll;
        if (task->dot.counter)
            task_pass_lock(node, task);
        else
            task_withdraw(node, task);
        task_prolong(node, task);
    }
    return waiting;
}

// ---- waiting ------------------------------------------------------------------------------------

// Whether this replica has all that the answering owners have of the batch's slot.
static bool has_their_writes(struct node *node, const struct poll *round)
{
    for (const struct answer *at = round->answers; at < round->answers + round->owner_count; at++) {
        struct diff diff;

        if (at->state != ANSWER_OK)
            continue;
        check(diff_decode(buffer_slice(&at->object), &node->arena, &diff) == 0);
        if (diff.is_ahead && !clock_covers(store_clock(node->store, round->key.shard), &diff.clock))
            return false;
    }
    return true;
}

void region_wait_settle(struct node *node, struct batch *batch)
{
    struct poll *round = &batch->poll;
    bool is_current = !batch->dot.counter && has_their_writes(node, round);
    uint32_t awaited = 0;

    check(batch->awaits_region);
    for (struct task *task = batch_first(batch), *next; task; task = next) {
        uint32_t ranks = awaited_by(node, task);

        next = task_next(task);
        awaited |= ranks;
        if (ranks) {
            task_prolong(node, task);
        } else if (task->dot.counter) {
            task_reply_held(node, task);
        } else {
            struct origin *origin = &task->poll.op.origin;

            origin->has_read = is_current || (origin->rereads && !task->poll.properties.strict);
            origin->rereads = 1;
            task_restart(node, task);
        }
    }
    for (uint32_t rank = 0; rank < round->owner_count; rank++) {
        if (awaited >> rank & 1)
            coordinator_probe(node, round->answers[rank].node);
    }
    if (!awaited)
        batch_end(node, batch);
    else if (!round->op.look.item.place)
        op_look_at(node, &round->op, node->now_us + ROUND_SILENT_US);
}
