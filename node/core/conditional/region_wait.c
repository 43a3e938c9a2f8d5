// SPDX-License-Identifier: Apache-2.0
// A program must read the `local` writes of its client's region, and that region must have the
// commit before the client hears of it. A round waits for the region only briefly (levels.c),
// because it blocks its slot and its keys for the clients of all regions. A task that needs longer
// moves to a batch that has no term, no locks and no place in a line:
//
//     READS ────▶ ask for diffs again ─────▶ this replica has their writes ──▶ restart and run
//                                      └───▶ otherwise ──────────────────────▶ restart and read
//     APPLIES ──▶ send the commit again ───▶ the same for further parts ─────▶ reply
//
// Half of the region's owners suffice, because they overlap each of its majorities. The task's
// timeout grows meanwhile. It does not wait for owners that are down, so scripts remain available
// in a region that has lost its replicas. An owner that the leader cannot reach is down only if the
// client's node cannot reach it either (region_relay.c).
#include "node/core/conditional/region_wait.h"

#include "node/core/conditional/moved.h"
#include "node/core/conditional/propose.h"
#include "node/core/conditional/region_relay.h"
#include "node/core/conditional/round.h"
#include "node/core/overlay/api.h"
#include "node/core/runtime/action.h"
#include "node/core/runtime/disk_watch.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/park.h"
#include "node/core/runtime/peers.h"
#include "node/core/shard/first.h"
#include "node/core/shard/silence.h"
#include "node/data/region.h"

enum {
    RELINK_US = 3000000, // within which a broken link returns, if the peer can be reached
    REREAD_US = 500000,  // that a round waits for a relay, or for writes that the leader lacks
    REREADS_MAX = 3,     // that wait grows with each of so many restarts
    ASK_US = 500000,     // between the questions to a region that has been slow for so long
    LEFT_US = 1600000    // that a waiting task keeps for its remaining rounds
};

struct region_wait {
    struct batch batch; // in BATCH_READS or BATCH_APPLIES
    uint64_t asked_us;
};

// After a partition the links return one by one, so that of the client's node may be the first.
static bool may_reconnect(const struct node *node, const struct peer *owner, const struct op *task)
{
    const struct peer *client = peer_find(node, task->origin.peer);

    return !owner->has_exited && client && op_age_us(node, task) < RELINK_US &&
           (node->now_us < client->changed_us + RELINK_US ||
            node->now_us < client->returned_us + RELINK_US);
}

// An owner that is only busy answers probes.
static bool seems_cut_off(const struct node *node, uint64_t owner)
{
    return !node_reachable(node, owner) || peer_is_avoided(node, owner) ||
           peer_is_overdue(node, owner, COORDINATOR_LATE_US);
}

// Whether a healthy owner would have answered by now.
static bool is_late(const struct node *node, uint32_t rank, const struct task *task)
{
    const struct poll *round = task->rounds;
    uint64_t waited_us = round->op.form == &region_wait_form ? node->now_us - round->begun_us
                                                             : round_silence_us(node, round);

    return task->late >> rank & 1 ||
           waited_us >= OWNER_ANSWER_US + peer_distance_us(node, round->answers[rank].node);
}

// If the client's node met the silence first, the leader only checks that it hears nothing either.
static bool is_lost(const struct node *node, const struct peer *owner, uint32_t rank,
                    const struct task *task)
{
    const struct op *op = &task->poll.op;
    bool has_relay = region_relay_is_possible(node, task);

    return (!has_relay || task->relay.down >> rank & 1) && !may_reconnect(node, owner, op) &&
           owner_is_lost(node, owner,
                         has_relay && op->origin.met_silence ? FORWARD_SILENT_US : OWNER_DOWN_US);
}

// A corrupt, incomplete or full replica can refuse for hours.
static bool is_down(const struct node *node, uint32_t rank, const struct task *task)
{
    static const struct peer unknown;
    const struct answer *answer = &task->rounds->answers[rank];
    const struct peer *peer = peer_find(node, answer->node);

    if (answer->node == node->settings.self.id || member_is_dead(node, answer->node) ||
        answer->err == ERR_DISK_FULL)
        return true;
    if (!peer) // this node has not heard of the owner since it started
        peer = &unknown;
    if (is_lost(node, peer, rank, task))
        return true;
    if (disk_is_hung(node, peer->id) && !seems_cut_off(node, peer->id) && is_late(node, rank, task))
        return true;
    if (answer->err == ERR_NOT_SERVING && !table_find(&node->transitions, task->poll.key.shard))
        return true;
    return answer->err && answer->err != ERR_CLOSED && answer->err != ERR_OVERLOADED &&
           op_age_us(node, &task->poll.op) >= OWNER_DOWN_US;
}

// The ranks in the region of the task's node, or all if that node is no member.
static uint32_t region_ranks(const struct node *node, const struct task *task)
{
    const struct topology *topology = node->topology;
    uint64_t client = task->poll.op.origin.peer;
    int member = client ? topology_member(topology, client) : node->self;

    if (member < 0)
        return RANKS_ALL;
    return topology_region_ranks(topology, task->rounds->key.shard,
                                 topology->members[member].region);
}

// The ranks that the leader passes over, but that may be the first owner for the client's node.
static uint32_t hidden_firsts(const struct node *node, const struct task *task)
{
    const struct poll *round = task->rounds;
    uint32_t local = region_ranks(node, task);
    uint64_t first = leader_among(node, round->key.shard, local);
    uint32_t ranks = 0;

    for (uint32_t at = 0; at < round->owner_count && round->answers[at].node != first; at++)
        ranks |= (uint32_t)seems_cut_off(node, round->answers[at].node) << at;
    return ranks & local & ~round->quorum.ok & ~task->relay.avoided;
}

// The ranks of the owners whose answers the task still needs.
static uint32_t awaited_by(const struct node *node, const struct task *task)
{
    const struct poll *round = task->rounds;
    uint32_t ranks;

    if (task->poll.op.origin.kind == ORIGIN_NONE)
        return 0;
    ranks = program_lacks_in_region(node, &task->levels, round, &task->poll.op.origin);
    if (task->levels.awaits_first && region_relay_is_possible(node, task))
        ranks |= hidden_firsts(node, task);
    for (uint32_t rank = 0; rank < round->owner_count; rank++) {
        if (ranks >> rank & 1 && is_down(node, rank, task))
            ranks &= ~(1U << rank);
    }
    return ranks;
}

static void owners_probe(struct node *node, const struct poll *round, uint32_t ranks)
{
    for (uint32_t rank = 0; rank < round->owner_count; rank++) {
        if (ranks >> rank & 1)
            coordinator_probe(node, round->answers[rank].node);
    }
}

// Returns whether the task awaits any of these owners through its node.
static bool owners_relay(struct node *node, struct task *task, uint32_t ranks)
{
    for (uint32_t rank = 0; rank < task->rounds->owner_count; rank++) {
        if (!seems_cut_off(node, task->rounds->answers[rank].node))
            ranks &= ~(1U << rank);
    }
    if (!ranks || !region_relay_is_possible(node, task))
        return false;
    region_relay_ask(node, task, ranks);
    return true;
}

// ---- in the slot's queue ------------------------------------------------------------------------

// A task whose other levels cannot be met gets its error at once.
static bool must_wait(struct node *node, const struct batch *batch, const struct task *task)
{
    const struct program_levels *levels = &task->levels;

    if (!levels->is_regional && !levels->awaits_first)
        return false;
    if (batch_has_proposal(batch))
        return task->dot.counter && batch_meets_levels(node, batch, task) &&
               (batch->state != BATCH_APPLIES || batch->region_lags || awaited_by(node, task));
    return !task->poll.op.origin.has_read && awaited_by(node, task) &&
           program_may_run(node, levels, &batch->poll) &&
           program_may_write(node, levels, &batch->poll);
}

static void task_prolong(struct node *node, struct task *task)
{
    struct op *op = &task->poll.op;
    bool may_grow = op->origin.kind == ORIGIN_PEER || !lease_has_ended(node, &op->origin);

    while (may_grow && op_left_us(node, op) < LEFT_US)
        may_grow = op_prolong(node, op);
}

// Only the diffs of this round reach the programs. If the leader cannot sync with the region, a
// task that waits outside the queue must therefore come back and read again.
static bool task_holds_round(struct node *node, struct task *task, bool is_relayed)
{
    const struct op *op = &task->poll.op;
    uint64_t rereads = task->dot.counter ? 0 : op->origin.rereads;

    if (rereads)
        task_prolong(node, task);
    else if (!is_relayed || op_age_us(node, op) >= op_left_us(node, op))
        return false;
    return round_silence_us(node, task->rounds) <
           REREAD_US * (is_relayed && rereads ? rereads : 1) +
               peer_distance_us(node, op->origin.peer);
}

// At a weak level, an early probe would end the wait for the first owner too soon.
bool region_wait_in_round(struct node *node, struct batch *batch)
{
    uint64_t silence_us = round_silence_us(node, &batch->poll);
    bool waits = false;

    for (struct task *task = batch_first(batch); task; task = task_next(task)) {
        uint32_t ranks = must_wait(node, batch, task) ? awaited_by(node, task) : 0;

        if (!ranks)
            continue;
        if (task->poll.op.origin.met_silence ||
            silence_us >= (task->levels.is_weak ? FORWARD_SILENT_US : FORWARD_LOOK_US))
            owners_probe(node, &batch->poll, ranks);
        waits |= task_holds_round(node, task, owners_relay(node, task, ranks));
    }
    return waits;
}

// Waiting between two parts could leave the commit incomplete, so the region catches up afterwards.
void region_wait_note_part(const struct node *node, struct batch *batch)
{
    batch->region_lags |= awaited_by(node, batch_first(batch)) != 0;
    if (!batch->region_lags)
        batch->region_at = batch->parts_at;
}

// ---- leaving the batch --------------------------------------------------------------------------

static void part_load(struct node *node, struct batch *batch)
{
    batch->poll.begun_us = node->now_us;
    batch->proposal.size = 0;
    overlay_next_part(node, buffer_slice(&batch->parts), &batch->parts_at, &batch->proposal);
}

static struct batch *waiting_new(struct node *node, struct batch *from)
{
    struct batch *batch = batch_new(node, &region_wait_form, from->steps, &from->poll.key);

    batch->runs_programs = true;
    ((struct region_wait *)batch)->asked_us = node->now_us;
    batch->dot = from->dot;
    if (from->region_lags) {
        buffer_done(&batch->parts);
        batch->parts = from->parts;
        batch->parts_at = from->region_at;
        from->parts = (struct buffer){0};
        part_load(node, batch);
    } else if (batch_has_proposal(batch)) {
        buffer_add_slice(&batch->proposal, buffer_slice(&from->proposal));
    } else {
        batch->term = TERM_LAST;
    }
    op_account(node, &batch->poll.op, batch->proposal.size + batch->parts.size);
    return batch;
}

// The apply round does not wait for these owners again.
static void late_note(const struct node *node, struct task *task)
{
    uint32_t ranks =
        program_lacks_in_region(node, &task->levels, task->rounds, &task->poll.op.origin);

    for (uint32_t rank = 0; ranks >> rank; rank++)
        task->late |= ranks & (uint32_t)is_late(node, rank, task) << rank;
}

bool region_wait_split(struct node *node, struct batch *batch)
{
    struct batch *waiting = NULL;

    for (struct task *task = batch_first(batch), *next; task; task = next) {
        next = task_next(task);
        if (!must_wait(node, batch, task)) {
            late_note(node, task);
            continue;
        }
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
    if (waiting && batch_has_proposal(waiting)) {
        propose_apply(node, waiting);
    } else if (waiting) {
        propose_read(node, waiting, BATCH_READS);
        propose_ask(node, waiting);
    }
    return waiting != NULL;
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

// Whether an owner in the task's region, other than this node, has answered the round.
static bool region_has_answered(const struct node *node, const struct task *task)
{
    int self = poll_rank(task->rounds, node->settings.self.id);

    return task->rounds->quorum.ok & region_ranks(node, task) & ~(self < 0 ? 0 : 1U << self);
}

// Restarts or answers the tasks that need not wait any more. The batch ends with the last.
static void wait_settle(struct node *node, struct op *op)
{
    struct batch *batch = (struct batch *)op;
    struct poll *round = &batch->poll;
    bool is_current = !batch_has_proposal(batch) && has_their_writes(node, round);
    uint32_t awaited = 0;

    check(batch->state == (batch_has_proposal(batch) ? BATCH_APPLIES : BATCH_READS));
    for (struct task *task = batch_first(batch), *next; task; task = next) {
        uint32_t ranks = awaited_by(node, task);

        next = task_next(task);
        awaited |= ranks;
        if (ranks) {
            task_prolong(node, task);
            (void)owners_relay(node, task, ranks);
        } else if (batch->parts_at < batch->parts.size && region_has_answered(node, task)) {
            task_prolong(node, task); // a commit in parts has no other task
            part_load(node, batch);
            propose_apply(node, batch);
            return;
        } else if (task->dot.counter) {
            task_reply_held(node, task);
        } else {
            struct origin *origin = &task->poll.op.origin;

            origin->has_read = is_current;
            if (origin->rereads < REREADS_MAX)
                origin->rereads += 1;
            task_restart(node, task);
        }
    }
    owners_probe(node, round, awaited);
    if (!awaited)
        batch_end(node, batch);
    else if (!round->op.look.item.place)
        op_look_at(node, &round->op, node->now_us + ROUND_SILENT_US);
}

static void wait_timer(struct node *node, struct op *op)
{
    struct region_wait *wait = (struct region_wait *)op;

    if (op_age_us(node, op) < ASK_US || node_once_in(node, &wait->asked_us, ASK_US))
        propose_ask(node, &wait->batch);
    wait_settle(node, op);
}

static void wait_owners_changed(struct node *node, struct op *op)
{
    struct batch *batch = (struct batch *)op;

    batch_renew(node, batch);
    if (batch->state == BATCH_APPLIES)
        propose_apply(node, batch);
    else
        moved_hand_over(node, batch);
}

const struct op_form region_wait_form = {
    .kind = OP_BATCH,
    .size = sizeof(struct region_wait),
    .buffers = {offsetof(struct batch, proposal), offsetof(struct batch, parts)},
    .answers = {MESSAGE_DIFFED, MESSAGE_APPLIED},
    .answered = propose_answered,
    .peer_gone = poll_peer_gone,
    .settle = wait_settle,
    .look = wait_timer,
    .timed_out = batch_prolong,
    .renewed = wait_owners_changed,
};
