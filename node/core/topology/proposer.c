// SPDX-License-Identifier: Apache-2.0
// Every topology is sent to all members, so a resize must take few of them. Members therefore
// report their steps (moves.c) to one proposer, which gathers reports for a moment:
//
//     members ── READY {digest, steps} ──▶ proposer ── one topology with all steps ──▶ register.c
//
// There is no election. The candidates are the members that still have a step to take, and the
// first reachable one is the proposer. While no topology follows, a member tries each candidate in
// turn, including itself. Paxos keeps several proposers safe.
//
// A report counts only for the topology that its digest names. It is thus no different from a
// proposal of its sender that was delayed. It replaces the sender's earlier report.
//
// The payload is a u64 digest, then for each step a u8 kind and a varint argument.
#include "node/core/topology/proposer.h"

#include "node/core/runtime/action.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/send.h"
#include "node/core/topology/api.h"
#include "node/core/topology/register.h"
#include "node/core/topology/state.h"
#include "node/data/hash.h"
#include "node/data/planner/next.h"
#include "node/data/process.h"

#include <stdlib.h>

// The last two grow with the cluster (register_backoff_us).
enum {
    PAUSE_US = 1000000, // between two rounds that one node starts
    PAUSE_RANDOM_US = 300000,
    REPORT_US = 3 * UPKEEP_US, // for which a report is valid
    TURN_US = 3000000          // after which a member tries the next candidate
};

struct ready_report {
    struct buffer steps;
    uint64_t until_us;
};

void ready_add(struct buffer *steps, enum ready_kind kind, uint64_t argument)
{
    buffer_add_u8(steps, (uint8_t)kind);
    buffer_add_varint(steps, argument);
}

void proposer_done(struct node *node)
{
    struct proposer *proposer = &node->cluster->proposer;

    for (uint32_t i = 0; i < proposer->report_count; i++)
        buffer_done(&proposer->reports[i].steps);
    free(proposer->reports);
    *proposer = (struct proposer){0};
}

// The state for the current topology.
static struct proposer *proposer_of(struct node *node)
{
    struct proposer *proposer = &node->cluster->proposer;

    if (proposer->epoch != node->topology->epoch) {
        proposer_done(node);
        proposer->epoch = node->topology->epoch;
        proposer->report_count = members_count(node);
        proposer->reports = memory_new(members_count(node) * sizeof *proposer->reports);
    }
    return proposer;
}

// ---- choosing the proposer ----------------------------------------------------------------------

// Leaving members count only once no replica moves, because their step is the last.
static void pending_mark(const struct topology *topology, bool *is_pending)
{
    for (uint32_t i = 0; i < topology->handover_count; i++) {
        const struct handover *handover = &topology->handovers[i];

        if (handover->heir != MEMBER_NONE)
            is_pending[handover->heir] = true;
        if (handover->need_count)
            is_pending[topology->owners[handover->place]] = true;
    }
    for (uint32_t shard = 0; topology->rows && shard < topology->shards; shard++)
        is_pending[topology->rows[shard].member] |= !topology->rows[shard].ready;
    for (uint32_t i = 0; !topology->handover_count && i < topology->member_count; i++)
        is_pending[i] |= topology->members[i].role == ROLE_LEAVING;
}

static bool can_propose(const struct node *node, uint64_t id)
{
    return id == node->settings.self.id || (node_reachable(node, id) && !member_is_dead(node, id));
}

// The topology does not show that a disk is new. The processes of a replaced node therefore have
// no candidate in common but their first process.
static uint32_t candidates_list(const struct node *node, uint64_t out[MEMBERS_MAX])
{
    uint32_t self = (uint32_t)node->self, count = 0;
    bool is_candidate[MEMBERS_MAX] = {0};

    pending_mark(node->topology, is_candidate);
    if (!is_candidate[self])
        is_candidate[process_first(node->topology->members, members_count(node), self)] = true;
    for (uint32_t i = 0; i < members_count(node); i++) {
        if (is_candidate[i] && can_propose(node, member_at(node, i)))
            out[count++] = member_at(node, i);
    }
    if (!is_candidate[self])
        out[count++] = node->settings.self.id;
    return count;
}

// ---- reports ------------------------------------------------------------------------------------

static void report_store(struct node *node, int member, struct slice steps, uint64_t gather_us)
{
    struct proposer *proposer = proposer_of(node);
    struct ready_report *report = &proposer->reports[member];

    report->steps.size = 0;
    buffer_add_slice(&report->steps, steps);
    report->until_us = node->now_us + REPORT_US + register_backoff_us(node, UINT64_MAX);
    if (!proposer->gathered_us)
        proposer->gathered_us = node->now_us + gather_us;
}

// All members send to one node, which must not fall behind however slow it is. An unchanged report
// is therefore repeated ever more rarely.
static void report_send(struct node *node, uint64_t to, struct slice steps)
{
    struct proposer *proposer = proposer_of(node);
    struct message message = {.kind = MESSAGE_READY};
    uint64_t sum = hash_64(steps) + to;
    uint64_t repeats = sum == proposer->sent_sum ? proposer->repeats + 1 : 0;

    if ((repeats && !steps.size) ||
        !node_once_in(node, &proposer->sent_us, register_backoff_us(node, repeats)))
        return;
    proposer->sent_sum = sum;
    proposer->repeats = repeats;
    node->scratch.size = 0;
    buffer_add_u64(&node->scratch, node->topology_digest);
    buffer_add_slice(&node->scratch, steps);
    message.payload = arena_copy(&node->arena, buffer_slice(&node->scratch));
    node_send(node, to, &message);
}

void proposer_report(struct node *node, struct slice steps)
{
    struct proposer *proposer = proposer_of(node);
    uint64_t turn_upkeeps = (TURN_US + register_backoff_us(node, 3)) / UPKEEP_US;
    uint64_t candidates[MEMBERS_MAX], to;
    uint32_t count;

    if (!steps.size && !proposer->waited_upkeeps)
        return;
    count = candidates_list(node, candidates);
    check(count > 0);
    to = candidates[proposer->waited_upkeeps / turn_upkeeps % count];
    proposer->waited_upkeeps += steps.size > 0;
    proposer->reports[node->self].steps.size = 0;
    if (to == node->settings.self.id)
        report_store(node, node->self, steps, count > 1 ? register_backoff_us(node, 1) : 0);
    else
        report_send(node, to, steps);
}

void proposer_reported(struct node *node, uint64_t from, const struct message *message)
{
    struct reader reader = reader_of(message->payload);
    uint64_t digest = reader_u64(&reader);

    if (!reader.failed && member_is(node, from) && digest == node->topology_digest)
        report_store(node, topology_member(node->topology, from),
                     reader_slice(&reader, reader_left(&reader)), register_backoff_us(node, 1));
}

static bool report_is_valid(const struct node *node, uint32_t member)
{
    const struct ready_report *report = &node->cluster->proposer.reports[member];

    return report->steps.size && node->now_us < report->until_us &&
           node_reachable(node, member_at(node, member));
}

// ---- the next topology --------------------------------------------------------------------------

// Two pending replicas of one shard may both be ready, but only one may take over at a time.
static bool may_switch(const struct topology *next, uint32_t place, uint32_t member)
{
    uint32_t shard = place / next->replicas;
    const struct handover *handover = topology_handover(next, shard, place % next->replicas);

    return handover && handover->heir == member && next_is_quiet(next, shard);
}

// Ignores steps that are not the member's own. Marks in `leaves` whom it asks to remove.
static void steps_apply(struct topology *next, uint32_t member, struct slice steps, bool *leaves)
{
    struct reader reader = reader_of(steps);

    while (reader_left(&reader)) {
        uint8_t kind = reader_u8(&reader);
        uint64_t argument = reader_varint(&reader);
        bool is_place = argument < (uint64_t)next->shards * next->replicas;
        bool is_row = next->rows && argument < next->shards;

        if (reader.failed)
            break;
        if (kind == READY_DISK)
            next->members[member].disk = argument;
        else if (kind == READY_SWITCH && is_place && may_switch(next, (uint32_t)argument, member))
            (void)next_switch(next, (uint32_t)argument);
        else if (kind == READY_SETTLE && is_place && next->owners[argument] == member)
            next_settle(next, (uint32_t)argument);
        else if (kind == READY_ROW && is_row && next->rows[argument].member == member)
            next_ready(next, (uint32_t)argument);
        else if (kind == READY_LEAVE)
            leaves[member] = next->members[member].role != ROLE_MEMBER;
        else if (kind == READY_DROP && argument < next->member_count)
            leaves[argument] |= next->members[argument].role == ROLE_DEAD;
        else if (kind == READY_ERA)
            (void)next_era(next);
    }
}

// A member that has left may be switched off at once. A majority of the voters therefore stays, so
// that it can learn or complete the decision. One of two voters may leave all the same.
static void leavers_remove(struct topology *next, const bool *leaves)
{
    uint32_t voters = 0, removed = 0;

    for (uint32_t i = 0; i < next->member_count; i++)
        voters += next->members[i].role != ROLE_DEAD;
    for (uint32_t i = next->member_count; i-- > 0;) { // a removal renumbers the later members
        bool votes = next->members[i].role != ROLE_DEAD;
        bool must_stay = votes && removed && 2 * (removed + 1) >= voters;

        if (leaves[i] && !must_stay && next_remove(next, (uint16_t)i))
            removed += votes;
    }
}

static struct topology *reports_combine(const struct node *node)
{
    const struct ready_report *reports = node->cluster->proposer.reports;
    struct topology *next = topology_next(node->topology);
    bool leaves[MEMBERS_MAX] = {0};

    for (uint32_t i = 0; i < members_count(node); i++) {
        if (report_is_valid(node, i))
            steps_apply(next, i, buffer_slice(&reports[i].steps), leaves);
    }
    // A further change of the replication factor is planned at once, if enough members are left.
    if (next_resize(next) && next->copies && next_plan(next, NULL))
        next_set_copies(next, next->replicas);
    leavers_remove(next, leaves);
    return next;
}

bool proposer_take_turn(struct node *node)
{
    if (node->now_us < node->cluster->moves_due_us || register_is_busy(node))
        return false;
    node->cluster->moves_due_us = node->now_us + PAUSE_US + rng_below(&node->rng, PAUSE_RANDOM_US);
    return true;
}

void proposer_upkeep(struct node *node)
{
    struct proposer *proposer = node->topology && node->self >= 0 ? proposer_of(node) : NULL;
    bool has_report = false;

    if (!proposer || !proposer->gathered_us || node->now_us < proposer->gathered_us)
        return;
    for (uint32_t i = 0; i < members_count(node); i++)
        has_report |= report_is_valid(node, i);
    if (!has_report)
        proposer->gathered_us = 0;
    else if (proposer_take_turn(node))
        register_propose(node, reports_combine(node), NULL, NULL);
}
