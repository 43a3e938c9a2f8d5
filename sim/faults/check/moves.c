// SPDX-License-Identifier: Apache-2.0
// A plan is committed as people do it, by a request to any node. Some are refused: what is asked
// for may make no sense any more.
#include "sim/faults/check/moves.h"

#include "node/data/planner/copysets.h"
#include "node/data/planner/sample.h"
#include "node/data/planner/step.h"
#include "node/data/process.h"
#include "node/data/region.h"
#include "sim/cluster/world/host.h"

#include <inttypes.h>
#include <stdio.h>

enum { MOVES_TICKETS = 1 << 30, TIMEOUT_MS = 10000, STEPS_BYTES = 256, SHARDS_ENOUGH = 64 };
enum { STAGED_US_MAX = 1000000, FINALIZE_AGAIN_US = 500000 };

uint32_t moves_founders(const struct knobs *knobs, uint64_t seed)
{
    uint64_t nodes = knobs->at[KNOB_NODES];
    uint64_t spare = nodes - knobs->at[KNOB_REPLICAS];

    if (knobs->at[KNOB_REGIONS])
        return (uint32_t)__builtin_popcountll(layout_of_knobs(knobs).nodes[0]);
    if (!knobs->at[KNOB_MOVES_MS] || knobs->at[KNOB_COPYSETS] || knobs->at[KNOB_LOST_SHARDS])
        return (uint32_t)nodes;
    return (uint32_t)(nodes - rng_mix(rng_mix(seed) ^ 0x5ba4e) % (spare + 1));
}

void moves_init(struct moves *moves, struct sim *sim, const struct knobs *knobs, uint64_t seed)
{
    *moves = (struct moves){
        .sim = sim, .knobs = knobs, .founders = moves_founders(knobs, seed), .ended = true};
    moves->layout = layout_of_knobs(knobs);
    rng_init(&moves->rng, rng_mix(rng_mix(seed) ^ 0x40e5));
}

void moves_done(struct moves *moves)
{
    topology_free(moves->newest);
}

// ---- what is there ------------------------------------------------------------------------------

// Places that others got since the epoch that was seen before.
static uint64_t places_changed(const struct topology *topology, uint64_t before)
{
    size_t places = (size_t)topology->shards * topology->replicas;
    uint64_t changed = 0;

    for (size_t place = 0; topology->since && place < places; place++)
        changed += topology->since[place] > before;
    return changed;
}

static bool has_dead(const struct topology *topology)
{
    bool any = false;

    for (uint32_t i = 0; i < topology->member_count; i++)
        any |= topology->members[i].role == ROLE_DEAD;
    return any;
}

// With several processes, the hosts are the nodes.
static bool shares_a_host(const struct topology *topology)
{
    for (uint32_t place = 0; place < topology->shards * topology->replicas; place++) {
        const char *host = topology->members[topology->owners[place]].host;

        for (uint32_t other = place - place % topology->replicas; other < place; other++) {
            if (strcmp(topology->members[topology->owners[other]].host, host) == 0)
                return true;
        }
    }
    return false;
}

// Pins and a changing replication factor may exceed the limit.
static bool exceeds_partners(const struct topology *topology)
{
    return topology->partners && !topology->pin_count && !topology->copies &&
           copysets_partners(topology) > topology->partners;
}

const struct topology *moves_look(struct moves *moves)
{
    for (uint32_t i = 0; i < sim_nodes(moves->sim); i++) {
        const struct node *node = host_node(moves->sim, i);
        const struct topology *topology = node ? node_topology(node) : NULL;

        if (!topology || (moves->newest && topology->epoch <= moves->newest->epoch))
            continue;
        if (moves->newest) {
            moves->places += places_changed(topology, moves->newest->epoch);
            moves->burials += has_dead(topology) && !has_dead(moves->newest);
        }
        if (!moves->has_aborted && exceeds_partners(topology))
            moves->scattered_epoch = topology->epoch;
        if (moves->knobs->at[KNOB_PROCESSES] && shares_a_host(topology))
            moves->crowded_epoch = topology->epoch;
        topology_free(moves->newest);
        moves->newest = topology_clone(topology);
    }
    return moves->newest;
}

static bool regions_settled(const struct topology *topology, char *why, size_t size)
{
    for (uint32_t i = 0; i < topology->regions.count; i++) {
        const struct region *region = &topology->regions.at[i];
        int copies = __builtin_popcount(topology_region_ranks(topology, 0, region->name));

        snprintf(why, size, "epoch %" PRIu64 ": %d replicas in %s, but %" PRIu32 " are planned",
                 topology->epoch, copies, region->name, region->copies);
        if ((uint32_t)copies != region->copies)
            return false;
    }
    return true;
}

bool moves_settled(struct moves *moves, char *why, size_t size)
{
    const struct topology *newest = moves_look(moves);

    if (!regions_settled(newest, why, size))
        return false;
    if (moves->crowded_epoch) {
        snprintf(why, size, "epoch %" PRIu64 ": one node had two replicas of a shard",
                 moves->crowded_epoch);
        return false;
    }
    if (moves->scattered_epoch) {
        snprintf(why, size, "epoch %" PRIu64 ": a node had more partners than the limit",
                 moves->scattered_epoch);
        return false;
    }
    for (uint32_t i = 0; i < newest->handover_count; i++) {
        const struct handover *handover = &newest->handovers[i];
        uint32_t member = handover->heir == MEMBER_NONE ? handover->needs[0] : handover->heir;

        snprintf(why, size, "epoch %" PRIu64 ": place %" PRIu32 " of %s %s %s", newest->epoch,
                 handover->place, newest->members[newest->owners[handover->place]].name,
                 handover->heir == MEMBER_NONE ? "needs the handoff watermark of" : "is to go to",
                 newest->members[member].name);
        return false;
    }
    if (newest->copies) {
        snprintf(why, size, "epoch %" PRIu64 ": %" PRIu32 " replicas, but %" PRIu32 " are required",
                 newest->epoch, newest->replicas, newest->copies);
        return false;
    }
    if (newest->fold < newest->era) {
        snprintf(why, size, "epoch %" PRIu64 ": the eras before %" PRIu32 " are not folded",
                 newest->epoch, newest->era);
        return false;
    }
    for (uint32_t i = 0; i < newest->member_count; i++) {
        if (newest->members[i].role == ROLE_MEMBER)
            continue;
        snprintf(why, size, "%s does not leave", newest->members[i].name);
        return false;
    }
    for (uint32_t i = 0; i < sim_nodes(moves->sim); i++) {
        const struct node *node = host_node(moves->sim, i);

        if (!node || (node_topology(node) && node_topology(node)->epoch == newest->epoch))
            continue;
        snprintf(why, size, "n%" PRIu32 " follows an older topology", i + 1);
        return false;
    }
    return true;
}

// ---- what is asked for --------------------------------------------------------------------------

static const char *name_of(const struct moves *moves, uint64_t node)
{
    return host_member(moves->sim, (uint32_t)node)->name;
}

static bool is_member(const struct moves *moves, uint32_t node)
{
    int at = topology_member(moves->newest, host_member(moves->sim, node)->id);

    return at >= 0 && moves->newest->members[at].role == ROLE_MEMBER;
}

// Some node that is a member, or is none; any if there is no such node.
static uint64_t node_draw(struct moves *moves, bool member)
{
    uint32_t nodes = sim_nodes(moves->sim);
    uint32_t from = (uint32_t)rng_below(&moves->rng, nodes);

    for (uint32_t i = 0; i < nodes; i++) {
        if (is_member(moves, (from + i) % nodes) == member)
            return (from + i) % nodes;
    }
    return from;
}

// A supervisor's processes cannot join without the first one. Here they could, and would count as
// separate nodes, which may share a shard if too few hosts remain.
static const char *joiner_draw(struct moves *moves)
{
    const struct member *drawn = host_member(moves->sim, (uint32_t)node_draw(moves, false));

    for (uint32_t first = 0; first < sim_nodes(moves->sim); first++) {
        if (process_number_of(host_member(moves->sim, first), drawn) && !is_member(moves, first))
            return name_of(moves, first);
    }
    return drawn->name;
}

// Never more than at first: levels are numbers here, and r + w is to be greater. Never one alone: a
// disk that is lost may have it.
static unsigned copies_draw(struct moves *moves)
{
    unsigned first = (unsigned)moves->knobs->at[KNOB_REPLICAS];

    return first > 2 && rng_below(&moves->rng, 2) ? first - 1 : first;
}

static size_t step_draw(struct moves *moves, char *out, size_t size)
{
    uint64_t draw = rng_below(&moves->rng, 100);
    const char *in = name_of(moves, node_draw(moves, true));
    const char *other = joiner_draw(moves);
    int written;

    if (moves->knobs->at[KNOB_BURY] && rng_below(&moves->rng, 6) == 0)
        written = snprintf(out, size, "remove %s --dead\n", name_of(moves, moves->victim));
    else if (draw < 8 && moves->newest->shards < SHARDS_ENOUGH)
        written = snprintf(out, size, "double\n");
    else if (draw < 15 && !moves->layout.count)
        written = snprintf(out, size, "copies %u\n", copies_draw(moves));
    else if (draw < 35)
        written = snprintf(out, size, "join %s\n", other);
    else if (draw < 60)
        written = snprintf(out, size, "leave %s\n", in);
    else if (draw < 80)
        written = snprintf(out, size, "replace %s %s\n", in, other);
    else
        written = snprintf(out, size, "weight %s %u\n", in, 50 << rng_below(&moves->rng, 4));
    return written < 0 ? 0 : (size_t)written;
}

static void ask(struct moves *moves, enum plan_action action, struct slice steps)
{
    struct request request;

    request_init(&request, METHOD_PLAN);
    request.plan.action = action;
    request.plan.steps = steps;
    request.timeout_ms = TIMEOUT_MS;
    sim_tell(moves->sim, -1, "plan%s: %.*s", action == PLAN_ADD ? ", staged" : "", (int)steps.size,
             (const char *)steps.data);
    sim_ask(moves->sim, (uint32_t)rng_below(&moves->rng, sim_nodes(moves->sim)),
            sim_ticket(MOVES_TICKETS + ++moves->tickets, METHOD_PLAN), &request);
}

static void staged_commit(void *data, uint64_t number)
{
    (void)number;
    if (!((struct moves *)data)->ended)
        ask(data, PLAN_COMMIT, slice_of_text(""));
}

// Without steps what is under way is given up. Half of the plans are staged first in runs that have
// lost a shard, which may have stored the staged plan.
static void commit(struct moves *moves, struct slice steps)
{
    bool stages = steps.size && moves->knobs->at[KNOB_LOST_SHARDS] && rng_below(&moves->rng, 2);

    moves->has_aborted |= !steps.size;
    ask(moves, stages ? PLAN_ADD : steps.size ? PLAN_COMMIT : PLAN_ABORT, steps);
    if (stages)
        sim_call(moves->sim, sim_now_us(moves->sim) + 1 + rng_below(&moves->rng, STAGED_US_MAX),
                 staged_commit, moves, 0);
}

void moves_spread(struct moves *moves, uint32_t regions)
{
    uint32_t copies[HISTORY_REGIONS_MAX] = {0};
    struct buffer steps = {0};

    memcpy(copies, moves->layout.copies, regions * sizeof *copies);
    for (uint32_t node = 0; node < sim_nodes(moves->sim); node++) {
        if (layout_region(&moves->layout, node) < regions && !is_member(moves, node))
            buffer_add_format(&steps, "join %s\n", name_of(moves, node));
    }
    layout_add_copies(&moves->layout, copies, &steps);
    commit(moves, buffer_slice(&steps));
    buffer_done(&steps);
}

// Lowers the count of one region. A region that was lost goes with its members.
static void regions_shrink(struct moves *moves, uint32_t region)
{
    const struct layout *layout = &moves->layout;
    uint32_t copies[HISTORY_REGIONS_MAX];
    struct buffer steps = {0};

    memcpy(copies, layout->copies, sizeof copies);
    copies[region] = layout->least[region];
    for (uint32_t node = 0; !copies[region] && node < sim_nodes(moves->sim); node++) {
        if (*moves->lost >> node & 1 && is_member(moves, node))
            buffer_add_format(&steps, "remove %s --dead\n", name_of(moves, node));
    }
    layout_add_copies(layout, copies, &steps);
    commit(moves, buffer_slice(&steps));
    buffer_done(&steps);
}

// False: this change is to be one of the members.
static bool regions_change(struct moves *moves)
{
    uint32_t count = moves->layout.count;
    bool is_lost = *moves->lost && moves->knobs->at[KNOB_GAIN];
    bool has_all = moves->newest->regions.count == count;
    uint64_t draw = rng_below(&moves->rng, 12);

    if (is_lost && draw < 8)
        regions_shrink(moves, count - 1);
    else if (!is_lost && draw < (has_all ? 1 : 8))
        moves_spread(moves, count);
    else if (!is_lost && draw >= 10)
        regions_shrink(moves, (uint32_t)rng_below(&moves->rng, count));
    else
        return false;
    return true;
}

// The loads are drawn, with a heavy tail: safety must not depend on what a sample says.
static void balance_draw(struct moves *moves, struct buffer *out)
{
    struct arena arena = {0};
    struct load_sample sample = {
        .loads = arena_alloc(&arena, moves->newest->shards * sizeof *sample.loads),
        .first_percent = (uint32_t)rng_below(&moves->rng, 100)};

    for (uint32_t shard = 0; shard < moves->newest->shards; shard++)
        sample.loads[shard] = 100000 / (1 + (uint32_t)rng_below(&moves->rng, 20));
    sample_write_step(&sample, moves->newest, out);
    arena_done(&arena);
}

static void move_draw(struct moves *moves, struct buffer *out)
{
    const struct topology *newest = moves->newest;
    uint32_t shard = (uint32_t)rng_below(&moves->rng, newest->shards);
    uint16_t from = topology_owners(newest, shard)[rng_below(&moves->rng, newest->replicas)];
    uint16_t others[MEMBERS_MAX];
    uint32_t count = topology_stand_ins(newest, shard, others);
    const char *to =
        count ? newest->members[others[rng_below(&moves->rng, count)]].name : joiner_draw(moves);

    if (!count)
        buffer_add_format(out, "join %s\n", to);
    buffer_add_format(out, "move %" PRIu32 " %s %s", shard, newest->members[from].name, to);
}

// False: this change is to be of another kind.
static bool placement_change(struct moves *moves)
{
    uint64_t draw = rng_below(&moves->rng, 20);
    struct buffer steps = {0};

    if (draw >= 10)
        return false;
    if (draw == 0)
        buffer_add_format(&steps, "unpin all");
    else if (draw < 5)
        move_draw(moves, &steps);
    else
        balance_draw(moves, &steps);
    commit(moves, buffer_slice(&steps));
    buffer_done(&steps);
    return true;
}

// Sets the lowest limit on partners, or rarely none. All nodes join, because the limit has no
// effect on a small cluster. False: this change is to be of another kind.
static bool partners_change(struct moves *moves)
{
    uint64_t limit = COPYSETS_PER_NODE_MIN * (moves->knobs->at[KNOB_REPLICAS] - 1);
    struct buffer steps = {0};

    if (rng_below(&moves->rng, 4) >= (moves->newest->partners ? 1U : 3U))
        return false;
    for (uint32_t node = 0; !moves->layout.count && node < sim_nodes(moves->sim); node++) {
        if (!is_member(moves, node))
            buffer_add_format(&steps, "join %s\n", name_of(moves, node));
    }
    buffer_add_format(&steps, "unpin all\nalign\npartners %" PRIu64,
                      rng_below(&moves->rng, 6) ? limit : 0);
    commit(moves, buffer_slice(&steps));
    buffer_done(&steps);
    return true;
}

static void later(struct moves *moves, enum knob gap_ms, void (*call)(void *data, uint64_t number))
{
    uint64_t gap_us = rng_below(&moves->rng, 2000 * moves->knobs->at[gap_ms]);

    sim_call(moves->sim, sim_now_us(moves->sim) + 1 + gap_us, call, moves, 0);
}

static void change(void *data, uint64_t number)
{
    struct moves *moves = data;
    char steps[STEPS_BYTES];
    size_t size;

    (void)number;
    if (moves->ended)
        return;
    (void)moves_look(moves);
    if ((moves->knobs->at[KNOB_COPYSETS] && partners_change(moves)) ||
        (moves->knobs->at[KNOB_BALANCE] && placement_change(moves)) ||
        (moves->layout.count && regions_change(moves))) {
        later(moves, KNOB_MOVES_MS, change);
        return;
    }
    size = step_draw(moves, steps, sizeof steps);
    if (rng_below(&moves->rng, 4) == 0)
        size += step_draw(moves, steps + size, sizeof steps - size);
    commit(moves, slice_of(steps, rng_below(&moves->rng, 12) ? size : 0));
    later(moves, KNOB_MOVES_MS, change);
}

static void fold(void *data, uint64_t number)
{
    struct moves *moves = data;

    (void)number;
    if (moves->ended)
        return;
    if (moves_look(moves)->fold == moves->newest->era)
        commit(moves, slice_of_text("fold\n"));
    later(moves, KNOB_FOLD_MS, fold);
}

// The step fails without a majority, so it is repeated.
static void finalize(void *data, uint64_t number)
{
    struct moves *moves = data;

    if (moves->ended)
        return;
    if (moves_look(moves)->finalized == FINALIZED_1_2) {
        probe_hit(moves->sim, PROBE_FINALIZED_1_2);
        return;
    }
    ask(moves, PLAN_COMMIT, slice_of_text(STEP_FINALIZE));
    sim_call(moves->sim, sim_now_us(moves->sim) + FINALIZE_AGAIN_US, finalize, moves, number);
}

void moves_begin(struct moves *moves, uint32_t victim, const uint64_t *lost)
{
    moves->victim = victim;
    moves->lost = lost;
    moves->ended = false;
    if (moves->knobs->at[KNOB_MOVES_MS])
        sim_call(moves->sim, sim_now_us(moves->sim) + 1, change, moves, 0);
    if (moves->knobs->at[KNOB_FOLD_MS])
        later(moves, KNOB_FOLD_MS, fold);
    if (moves->knobs->at[KNOB_UPGRADED]) {
        uint64_t wait_us = rng_below(&moves->rng, moves->knobs->at[KNOB_SECONDS] * 1000000);

        sim_call(moves->sim, sim_now_us(moves->sim) + 1 + wait_us, finalize, moves, 0);
    }
}

void moves_end(struct moves *moves)
{
    moves->ended = true;
}
