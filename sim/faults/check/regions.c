// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/check/regions.h"

#include "base/check.h"
#include "sim/faults/check/users.h"

#include <inttypes.h>

const char *const region_names[HISTORY_REGIONS_MAX] = {"eu", "us", "ap"};

static uint32_t majority(uint32_t copies)
{
    return copies / 2 + 1;
}

static uint32_t processes_of(const struct knobs *knobs)
{
    return knobs->at[KNOB_PROCESSES] ? (uint32_t)knobs->at[KNOB_PROCESSES] : 1;
}

// ---- the layout ---------------------------------------------------------------------------------

// Whether the decimal digits give 1..REPLICAS_MAX replicas to each of two or three regions.
static bool digits_read(uint64_t digits, struct layout *out)
{
    uint32_t total = 0;

    out->count = digits >= 100 ? 3 : 2;
    for (uint32_t region = out->count; region-- > 0; digits /= 10) {
        out->copies[region] = (uint32_t)(digits % 10);
        total += out->copies[region];
        if (!out->copies[region])
            return false;
    }
    return total <= REPLICAS_MAX;
}

static uint32_t copies_total(const struct layout *layout, const uint32_t *copies)
{
    uint32_t total = 0;

    for (uint32_t region = 0; region < layout->count; region++)
        total += copies[region];
    return total;
}

// Nodes that own no replica of a shard are dealt out in turn.
static void nodes_deal(struct layout *layout, uint32_t members, uint32_t processes)
{
    uint32_t spare = members / processes - copies_total(layout, layout->copies);
    uint32_t first = 0;

    for (uint32_t region = 0; region < layout->count; region++) {
        uint32_t size = processes * (layout->copies[region] + spare / layout->count +
                                     (region < spare % layout->count));

        layout->nodes[region] = ((UINT64_C(1) << size) - 1) << first;
        first += size;
    }
}

// Every majority of replicas and of members must reach beyond a region that is lost. The members
// elsewhere are at least as many as the replicas there.
static bool is_losable(const struct layout *layout, uint32_t region)
{
    uint32_t total = copies_total(layout, layout->copies);
    uint32_t nodes = (uint32_t)__builtin_popcountll(layout->nodes[region]);

    return nodes < total - layout->copies[region] && nodes < majority(total);
}

// Where disks are destroyed, a region keeps two replicas, so that its majority outlives one disk.
static uint32_t least_of(const struct knobs *knobs, uint32_t copies)
{
    if (!knobs->at[KNOB_MOVES_MS] || knobs->at[KNOB_FAULT_REGION_LOST])
        return copies;
    return copies > (knobs_destroy(knobs) ? 2U : 1U) ? copies - 1 : copies;
}

struct layout layout_of_knobs(const struct knobs *knobs)
{
    struct layout layout = {.losable = -1};
    uint32_t last;

    if (!knobs->at[KNOB_REGIONS])
        return layout;
    check(digits_read(knobs->at[KNOB_COPIES], &layout));
    nodes_deal(&layout, (uint32_t)knobs->at[KNOB_NODES], processes_of(knobs));
    last = layout.count - 1;
    for (uint32_t region = 0; region < layout.count; region++) {
        bool gained = knobs->at[KNOB_GAIN] && region == last;

        layout.least[region] = gained ? 0 : least_of(knobs, layout.copies[region]);
        if (layout.losable < 0 && is_losable(&layout, region) && (gained || !knobs->at[KNOB_GAIN]))
            layout.losable = (int)region;
    }
    return layout;
}

uint32_t layout_region(const struct layout *layout, uint32_t node)
{
    uint32_t region = 0;

    while (region + 1 < layout->count && !(layout->nodes[region] >> node & 1))
        region += 1;
    return region;
}

uint32_t layout_least(const struct layout *layout)
{
    return copies_total(layout, layout->least);
}

bool layout_cuts(const struct layout *layout, uint64_t draw, uint32_t from, uint32_t to)
{
    uint32_t one = (uint32_t)(draw % layout->count);
    uint32_t other = (one + 1 + (uint32_t)(draw >> 8) % (layout->count - 1)) % layout->count;
    uint32_t a = layout_region(layout, from), b = layout_region(layout, to);
    const bool shapes[] = {true, a == one || b == one, a == one && b == other,
                           (a == one && b == other) || (a == other && b == one)};

    return a != b && shapes[draw >> 16 & 3];
}

void layout_settings(const struct knobs *knobs, struct layout_network *network,
                     struct sim_settings *out)
{
    static const uint32_t quarters[][HISTORY_REGIONS_MAX] = {{0, 4, 2}, {4, 0, 3}, {2, 3, 0}};
    struct layout layout = layout_of_knobs(knobs);

    if (!layout.count)
        return;
    for (uint32_t from = 0; from < out->nodes; from++) {
        uint32_t region = layout_region(&layout, from);

        network->names[from] = region_names[region];
        for (uint32_t to = 0; to < out->nodes; to++)
            network->apart_us[from * out->nodes + to] =
                (uint32_t)knobs->at[KNOB_WAN_US] * quarters[region][layout_region(&layout, to)] / 4;
    }
    out->regions = network->names;
    out->apart_us = network->apart_us;
    out->wan_bytes_per_s = knobs->at[KNOB_WAN_KIB] << 10;
    out->founders = (uint32_t)__builtin_popcountll(layout.nodes[0]);
}

void layout_add_copies(const struct layout *layout, const uint32_t *copies, struct buffer *steps)
{
    for (uint32_t region = 0; region < layout->count; region++) {
        if (copies[region])
            buffer_add_format(steps, "%s%s=%" PRIu32, region ? "," : "copies ",
                              region_names[region], copies[region]);
    }
    buffer_add_u8(steps, '\n');
}

// ---- the knobs ----------------------------------------------------------------------------------

static uint64_t draw_of(uint64_t seed, uint64_t what, uint64_t below)
{
    return rng_mix(rng_mix(seed) ^ what) % below;
}

// A run that is told the shape of its cluster has regions only on request.
static uint64_t regions_count(const struct knobs *knobs, const struct knobs_set *set)
{
    bool shaped = set->is[KNOB_NODES] || set->is[KNOB_REPLICAS] || set->to[KNOB_HOSTS];

    if (knobs->at[KNOB_BOOTSTRAP] || (set->is[KNOB_REGIONS] && set->to[KNOB_REGIONS] < 2))
        return 0;
    if (set->to[KNOB_COPIES])
        return set->to[KNOB_COPIES] >= 100 ? 3 : 2;
    return shaped && !set->is[KNOB_REGIONS] ? 0 : knobs->at[KNOB_REGIONS];
}

static uint64_t digits_draw(const struct knobs *knobs, uint64_t seed, const struct knobs_set *set)
{
    static const uint64_t usual[][8] = {{11, 21, 22, 31, 32, 32, 33, 33},
                                        {111, 111, 221, 221, 222, 311, 322, 331}};
    uint64_t count = knobs->at[KNOB_REGIONS];
    uint64_t digits = usual[count - 2][draw_of(seed, 0xc091e5, 8)];
    uint64_t total = digits / 100 + digits / 10 % 10 + digits % 10;
    uint64_t nodes =
        (set->is[KNOB_NODES] ? set->to[KNOB_NODES] : LAYOUT_NODES_MAX) / processes_of(knobs);

    if (set->is[KNOB_REPLICAS])
        total = set->to[KNOB_REPLICAS];
    else if (total <= nodes)
        return digits;
    if (total > nodes)
        total = nodes;
    digits = 0;
    for (uint64_t region = 0; region < count; region++)
        digits = digits * 10 + (total < count ? 1 : total / count + (region < total % count));
    return digits;
}

bool knobs_copies_valid(uint64_t digits)
{
    struct layout layout;

    return digits == 0 || digits_read(digits, &layout);
}

// Each replica needs a node of its own, and the knob `nodes` counts their processes.
static void nodes_reconcile(struct knobs *knobs, uint64_t seed, const struct knobs_set *set)
{
    uint64_t *at = knobs->at;
    uint64_t nodes = at[KNOB_REPLICAS] + draw_of(seed, 0x59a4e, 4);

    if (at[KNOB_REPLICAS] * at[KNOB_PROCESSES] > LAYOUT_NODES_MAX)
        at[KNOB_PROCESSES] = 0;
    if (set->is[KNOB_NODES])
        nodes = at[KNOB_NODES] / processes_of(knobs);
    if (nodes < at[KNOB_REPLICAS])
        nodes = at[KNOB_REPLICAS];
    if (nodes > LAYOUT_NODES_MAX / processes_of(knobs))
        nodes = LAYOUT_NODES_MAX / processes_of(knobs);
    at[KNOB_NODES] = nodes * processes_of(knobs);
    at[KNOB_HOSTS] = at[KNOB_PROCESSES] ? nodes : 0;
}

static void shape_reconcile(struct knobs *knobs, uint64_t seed, const struct knobs_set *set)
{
    uint64_t *at = knobs->at;
    struct layout layout;

    if (!at[KNOB_COPIES])
        at[KNOB_COPIES] = digits_draw(knobs, seed, set);
    check(digits_read(at[KNOB_COPIES], &layout));
    at[KNOB_REPLICAS] = copies_total(&layout, layout.copies);
    nodes_reconcile(knobs, seed, set);
    if (!set->is[KNOB_SECONDS] && at[KNOB_REPLICAS] > 4) // each operation costs more
        at[KNOB_SECONDS] = (at[KNOB_SECONDS] + 1) / 2;
    if (set->to[KNOB_GAIN] && !set->is[KNOB_MOVES_MS] && !at[KNOB_MOVES_MS])
        at[KNOB_MOVES_MS] = 2000;
    if (!at[KNOB_MOVES_MS] || at[KNOB_REPLICAS] - layout.copies[layout.count - 1] < 2)
        at[KNOB_GAIN] = 0;
    if (at[KNOB_MOVES_MS]) // numeric levels would not follow the replica counts
        at[KNOB_R] = at[KNOB_W] = at[KNOB_WEAK] = 0;
}

// A lost region is the only loss of its run. Half of the runs that draw it keep the other kinds.
static void losses_reconcile(struct knobs *knobs, uint64_t seed, const struct knobs_set *set)
{
    static const enum knob others[] = {KNOB_FAULT_ROT, KNOB_FAULT_ROLLBACK, KNOB_FAULT_EMPTY,
                                       KNOB_FAULT_HIDE, KNOB_BURY};
    bool asked = set->is[KNOB_FAULT_REGION_LOST] || set->faults[KNOB_FAULT_REGION_LOST];
    bool yields = draw_of(seed, 0x1057, 2);

    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        yields |= set->is[others[i]];
    if ((yields && !asked) || layout_of_knobs(knobs).losable < 0)
        knobs->at[KNOB_FAULT_REGION_LOST] = 0;
    for (size_t i = 0; knobs->at[KNOB_FAULT_REGION_LOST] && i < sizeof others / sizeof *others; i++)
        knobs->at[others[i]] = 0;
}

// The Redis checkers expect every acknowledged write to survive, so clients avoid a region that may
// lose a `local` write. If they use one region, reads must also see conditional writes, for which
// every global majority has to overlap the region's, except with `everywhere=2`. 0: no region fits.
static uint64_t region_for_redis(const struct knobs *knobs, uint64_t seed)
{
    struct layout layout = layout_of_knobs(knobs);
    uint32_t total = copies_total(&layout, layout.copies);
    uint64_t nodes = 0;

    for (uint32_t i = 0; i < layout.count; i++) {
        uint32_t region = (i + (uint32_t)draw_of(seed, 0x4ed15, layout.count)) % layout.count;

        if (layout.least[region] < (knobs_destroy(knobs) ? 2 : 1) ||
            (knobs->at[KNOB_FAULT_REGION_LOST] && (int)region == layout.losable))
            continue;
        if (knobs->at[KNOB_EVERYWHERE] == 2)
            nodes = region ? layout.nodes[region] : nodes;
        else if (knobs->at[KNOB_EVERYWHERE])
            nodes |= layout.nodes[region];
        else if (total - majority(total) < majority(layout.least[region]))
            return layout.nodes[region];
    }
    return nodes;
}

uint64_t regions_client_nodes(const struct knobs *knobs, uint64_t seed)
{
    return knobs->at[KNOB_LOCAL_DEFAULT] && knobs->at[KNOB_REDIS]
               ? region_for_redis(knobs, seed)
               : (UINT64_C(1) << knobs->at[KNOB_NODES]) - 1;
}

void regions_reconcile(struct knobs *knobs, uint64_t seed, const struct knobs_set *set)
{
    static const enum knob own[] = {KNOB_COPIES,
                                    KNOB_GAIN,
                                    KNOB_WAN_US,
                                    KNOB_WAN_KIB,
                                    KNOB_LOCAL,
                                    KNOB_EACH,
                                    KNOB_LOCAL_DEFAULT,
                                    KNOB_FAULT_WAN_CUT,
                                    KNOB_FAULT_REGION_DOWN,
                                    KNOB_FAULT_REGION_LOST,
                                    KNOB_EVERYWHERE};

    knobs->at[KNOB_REGIONS] = regions_count(knobs, set);
    if (knobs->at[KNOB_REGIONS]) {
        shape_reconcile(knobs, seed, set);
        losses_reconcile(knobs, seed, set);
        if ((knobs->at[KNOB_DYNAMO] && !knobs->at[KNOB_MIX] && !set->is[KNOB_LOCAL_DEFAULT]) ||
            (knobs->at[KNOB_REDIS] && !region_for_redis(knobs, seed)))
            knobs->at[KNOB_LOCAL_DEFAULT] = 0;
        knobs->at[KNOB_EVERYWHERE] *= knobs->at[KNOB_LOCAL_DEFAULT] && knobs->at[KNOB_REDIS];
        return;
    }
    for (size_t i = 0; i < sizeof own / sizeof *own; i++)
        knobs->at[own[i]] = 0;
}

// ---- consistency levels -------------------------------------------------------------------------
//
// The checker counts replicas, against the largest replica counts of the run. Majorities overlap at
// any count, so a read is entered with just as many replicas as overlap a majority of that count.

static void local_promise(const struct layout *layout, uint32_t region, struct asked *asked)
{
    uint32_t copies = layout->copies[region];

    asked->level = asked->durable = (uint8_t)majority(layout->least[region]);
    asked->durable_in[region] = asked->durable;
    asked->op.in_region[region] =
        (uint8_t)(asked->method == METHOD_GET ? copies + 1 - majority(copies) : majority(copies));
}

static void each_promise(const struct layout *layout, bool varies, struct asked *asked)
{
    asked->word = LEVEL_EACH;
    for (uint32_t region = 0; region < layout->count; region++) {
        asked->op.in_region[region] = (uint8_t)majority(layout->copies[region]);
        asked->durable_in[region] =
            (uint8_t)(layout->least[region] ? majority(layout->least[region]) : 0);
        asked->durable += asked->durable_in[region];
    }
    asked->level =
        varies ? (uint8_t)majority(copies_total(layout, layout->copies)) : asked->durable;
}

static void number_promise(const struct layout *layout, struct asked *asked)
{
    uint32_t missing = copies_total(layout, layout->copies) - asked->level;

    for (uint32_t region = 0; asked->strict && region < layout->count; region++) {
        if (layout->copies[region] > missing)
            asked->op.in_region[region] = (uint8_t)(layout->copies[region] - missing);
    }
}

// A lone replica may lose what it has acknowledged, which the checker allows for only if it knows
// the count. One that was declared dead, and is unaware of it, would answer reads alone.
static bool may_be_local(const struct users *users, uint32_t region)
{
    const struct layout *layout = &users->layout;

    if (layout->least[region] >= 2 || !knobs_destroy(users->knobs))
        return true;
    return layout->least[region] == layout->copies[region] && !users->knobs->at[KNOB_BURY];
}

void regions_choose_level(struct users *users, struct user *user, struct asked *asked)
{
    const uint64_t *at = users->knobs->at;
    const struct layout *layout = &users->layout;
    uint32_t region = layout_region(layout, asked->node);
    bool reads = asked->method == METHOD_GET;
    bool is_free = users->mode == USERS_PLAIN || !users->within;

    if (users->mode == USERS_LOCAL ||
        (is_free && user_draws(user, at[KNOB_LOCAL]) && may_be_local(users, region))) {
        local_promise(layout, region, asked);
        asked->word = at[KNOB_LOCAL_DEFAULT] ? LEVEL_DEFAULT : LEVEL_LOCAL;
    } else if (is_free && !reads && user_draws(user, at[KNOB_EACH])) {
        each_promise(layout, at[KNOB_MOVES_MS], asked);
    } else if (at[KNOB_MOVES_MS]) {
        asked->word = LEVEL_QUORUM;
        asked->level = (uint8_t)at[reads ? KNOB_R : KNOB_W];
        asked->durable = (uint8_t)majority(layout_least(layout));
    } else {
        number_promise(layout, asked);
        return;
    }
    asked->owners = 0;
}
