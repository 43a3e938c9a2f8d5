// SPDX-License-Identifier: Apache-2.0
#include "sim/study/forecast/scenario.h"

#include "base/check.h"
#include "base/rng.h"
#include "node/data/planner/next.h"
#include "node/data/planner/sample.h"
#include "node/data/process.h"
#include "sim/study/forecast/ring.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

static struct scenario *scenario_add(struct scenarios *all, enum scenario_kind kind,
                                     const char *name, struct topology *topology)
{
    struct scenario *scenario = arena_new(all->arena, sizeof *scenario);

    *scenario = (struct scenario){.kind = kind, .name = name, .topology = topology};
    load_begin(&scenario->load, all->export, topology ? topology : all->export->topology,
               all->count ? all->list[0]->load.reads : LEVEL_OF_QUORUM);
    all->list[all->count++] = scenario;
    return scenario;
}

double scenario_peak(const struct scenario *scenario)
{
    return scenario->load.operations[load_busiest(&scenario->load)];
}

struct risk scenario_risk(const struct scenario *scenario)
{
    const struct topology *topology = scenario->load.topology;
    uint32_t places = topology->shards * topology->replicas;
    uint16_t *owners = memory_new(places * sizeof *owners);
    struct risk_table table = {owners, NULL, topology->shards, topology->replicas, 0};
    uint16_t first[MEMBERS_MAX] = {0}, numbers[MEMBERS_MAX];
    struct risk risk;

    memset(numbers, 0xff, sizeof numbers);
    for (uint32_t i = 0; i < topology->member_count; i++)
        first[i] = (uint16_t)process_first(topology->members, topology->member_count, i);
    for (uint32_t place = 0; place < places; place++) {
        uint16_t *number = &numbers[first[topology->owners[place]]];

        if (*number == MEMBER_NONE)
            *number = (uint16_t)table.nodes++;
        owners[place] = *number;
    }
    table.nodes = table.nodes > table.replicas ? table.nodes : table.replicas;
    risk = risk_of(&table);
    free(owners);
    return risk;
}

// ---- topology changes ---------------------------------------------------------------------------

// Completes all moves and changes of the replication factor. Returns how many replicas are copied.
static uint32_t rebalance(struct topology *next)
{
    uint32_t moved = 0, shared_hosts;

    for (;;) {
        uint32_t replicas = next->replicas;

        for (uint32_t place = next->shards * replicas; place-- > 0;) {
            moved += next_switch(next, place);
            next_settle(next, place);
        }
        for (uint32_t shard = 0; next->rows && shard < next->shards; shard++)
            next_ready(next, shard);
        if (!next->copies || !next_resize(next))
            return moved;
        moved += next->replicas > replicas ? next->shards : 0;
        if (next_plan(next, &shared_hosts))
            return moved;
    }
}

// An export does not say how many processes a joining node runs, but it lists them all.
static struct steps with_processes(struct steps steps, struct arena *arena)
{
    struct supervised *list = arena_new(arena, steps.seen_count * sizeof *list);

    steps.supervised = list;
    for (uint32_t i = 0; i < steps.seen_count; i++) {
        const struct member *first = &steps.seen[i].member;
        uint32_t processes = 0;

        for (uint32_t k = 0; k < steps.seen_count; k++)
            processes += process_number_of(first, &steps.seen[k].member) > 0;
        if (processes > 1)
            list[steps.supervised_count++] = (struct supervised){first->name, processes};
    }
    return steps;
}

static void outcome_add(struct scenarios *all, enum scenario_kind kind, const char *name,
                        struct topology *next)
{
    uint32_t moved = rebalance(next);
    struct scenario *scenario = scenario_add(all, kind, name, next);

    scenario->moved = moved;
    load_add_all(&scenario->load);
}

static void balanced_add(struct scenarios *all, const char *name, bool doubles)
{
    const struct export *export = all->export;
    double seconds = (double)export->requests / (export->total.reads + export->total.writes);
    struct topology *next = topology_next(export->topology);
    const struct demand *demands;
    uint32_t *loads;

    if (!next_has_copies(next) || (doubles && !next_double(next))) {
        topology_free(next);
        return;
    }
    demands = load_by_shard(export, next->shards, all->arena);
    loads = arena_alloc(all->arena, next->shards * sizeof *loads);
    for (uint32_t i = 0; i < next->shards; i++)
        loads[i] =
            sample_load(demands[i].reads * seconds, demands[i].writes * seconds, next->replicas);
    next_set_loads(next, loads, 0);
    next_balance(next, NULL);
    outcome_add(all, SCENARIO_BALANCE, name, next);
}

// Returns NULL, or why the steps are impossible.
static const char *change_add(struct scenarios *all, enum scenario_kind kind, const char *name,
                              const struct steps *steps)
{
    struct topology *next = topology_next(all->export->topology);
    struct steps whole = with_processes(*steps, all->arena);
    uint32_t shared_hosts;
    const char *why;

    if (steps_apply(&whole, next, all->arena, &shared_hosts, &why)) {
        topology_free(next);
        return why;
    }
    outcome_add(all, kind, name, next);
    return NULL;
}

static const char *plan_add(struct scenarios *all, const char *plan)
{
    struct steps steps = all->export->steps;
    struct buffer name = {0};
    const char *why, *shown;

    if (plan) {
        char *lines = (char *)arena_text(all->arena, "%s", plan);

        for (char *at = lines; (at = strchr(at, ';'));)
            *at = '\n';
        steps.text = slice_of_text(lines);
    }
    while (steps.text.size && steps.text.data[steps.text.size - 1] == '\n')
        steps.text.size--;
    if (!steps.text.size)
        return NULL;
    shown = arena_text(all->arena, "%.*s", (int)steps.text.size, (const char *)steps.text.data);
    for (shown = samples_omit(shown, all->arena); *shown; shown++) {
        uint8_t byte = (uint8_t)*shown;

        buffer_add_u8(&name, byte == '\n' ? ';' : byte < ' ' || byte == 0x7f ? '?' : byte);
    }
    why = change_add(all, SCENARIO_PLAN,
                     arena_text(all->arena, "%.*s", (int)name.size, (char *)name.data), &steps);
    buffer_done(&name);
    return why;
}

// The member with the highest load among those that have been copied least often.
static uint32_t model_choose(const struct load *now, const uint32_t *copied)
{
    const struct member *members = now->topology->members;
    uint32_t count = now->topology->member_count, best = count;

    for (uint32_t i = 0; i < count; i++) {
        if (members[i].role != ROLE_MEMBER || !members[i].weight)
            continue;
        if (best == count || copied[i] < copied[best] ||
            (copied[i] == copied[best] && now->operations[i] > now->operations[best]))
            best = i;
    }
    return best < count ? process_first(members, count, best) : 0;
}

// Each new node has the region, zone, weight and processes of a busy one.
static const char *growth_add(struct scenarios *all, uint32_t nodes, uint64_t seed)
{
    const struct topology *topology = all->export->topology;
    struct joiner *seen = arena_new(all->arena, MEMBERS_MAX * sizeof *seen);
    uint32_t *copied = arena_new(all->arena, topology->member_count * sizeof *copied);
    struct steps steps = {.seen = seen};
    struct buffer text = {0};

    for (uint32_t node = 1; node <= nodes; node++) {
        const struct member *first = &topology->members[model_choose(&all->list[0]->load, copied)];
        const char *name = arena_text(all->arena, "new#%" PRIu32, node);

        for (uint32_t i = 0; i < topology->member_count && steps.seen_count < MEMBERS_MAX; i++) {
            uint32_t process = process_number_of(first, &topology->members[i]);
            struct member *member = &seen[steps.seen_count].member;

            if (!process)
                continue;
            *member = topology->members[i];
            member->id = rng_mix(rng_mix(seed) + ++steps.seen_count);
            (void)process_name_make(name, process, member->name);
            (void)snprintf(member->host, sizeof member->host, "%s", name);
            copied[i]++;
        }
        buffer_add_format(&text, "join %s\n", name);
    }
    steps.text = arena_copy(all->arena, buffer_slice(&text));
    buffer_done(&text);
    return change_add(all, SCENARIO_ADD,
                      arena_text(all->arena, "add %" PRIu32 " node%s", nodes, nodes > 1 ? "s" : ""),
                      &steps);
}

// ---- outages ------------------------------------------------------------------------------------

// `zone` is NULL for the whole region. Nothing is added if no member would be left.
static void outage_add(struct scenarios *all, const char *region, const char *zone)
{
    const struct topology *topology = all->export->topology;
    const char *name = !zone     ? arena_text(all->arena, "lose region %s", region)
                       : *region ? arena_text(all->arena, "lose zone %s/%s", region, zone)
                                 : arena_text(all->arena, "lose zone %s", zone);
    struct load *load = &scenario_add(all, SCENARIO_LOSS, name, NULL)->load;
    uint32_t down = 0;

    for (uint32_t i = 0; i < topology->member_count; i++) {
        load->is_down[i] = strcmp(topology->members[i].region, region) == 0 &&
                           (!zone || strcmp(topology->members[i].zone, zone) == 0);
        down += load->is_down[i];
    }
    load->has_fallbacks = zone;
    if (down == topology->member_count)
        all->count--;
    else
        load_add_all(load);
}

static void busiest_outage_add(struct scenarios *all)
{
    const struct topology *topology = all->export->topology;
    const struct member *first = &topology->members[process_first(
        topology->members, topology->member_count, load_busiest(&all->list[0]->load))];
    const char *name = arena_text(all->arena, "lose node %s", first->name);
    struct load *load = &scenario_add(all, SCENARIO_LOSS, name, NULL)->load;

    for (uint32_t i = 0; i < topology->member_count; i++)
        load->is_down[i] = process_number_of(first, &topology->members[i]) > 0;
    load->has_fallbacks = true;
    load_add_all(load);
}

static void outages_add(struct scenarios *all)
{
    const struct export *export = all->export;

    busiest_outage_add(all);
    for (uint32_t i = 0; i < export->site_count; i++) {
        if (*export->sites[i].zone)
            outage_add(all, export->sites[i].region, export->sites[i].zone);
    }
    for (uint32_t i = 0; i < export->topology->regions.count; i++)
        outage_add(all, export->topology->regions.at[i].name, NULL);
}

// ---- the ring -----------------------------------------------------------------------------------

struct draw {
    double peak;
    uint64_t seed;
};

static int draw_order(const void *a, const void *b)
{
    const struct draw *left = a, *right = b;

    if (left->peak != right->peak)
        return left->peak < right->peak ? -1 : 1;
    return left->seed < right->seed ? -1 : 1;
}

static void ring_add(struct scenarios *all, uint64_t seed)
{
    struct scenario *scenario = scenario_add(all, SCENARIO_RING, "consistent hashing", NULL);
    struct draw draws[RING_DRAWS];

    for (uint32_t i = 0; i < RING_DRAWS; i++) {
        draws[i].seed = rng_mix(seed) + i;
        if (!ring_load(&scenario->load, draws[i].seed)) {
            all->count--;
            return;
        }
        draws[i].peak = scenario_peak(scenario);
    }
    qsort(draws, RING_DRAWS, sizeof *draws, draw_order);
    (void)ring_load(&scenario->load, draws[RING_DRAWS / 2].seed);
    scenario->peak_low = draws[0].peak;
    scenario->peak_high = draws[RING_DRAWS - 1].peak;
}

const char *scenarios_make(const struct export *export, const struct scenario_options *question,
                           struct arena *arena, struct scenarios *out)
{
    struct load *now;
    const char *why;

    *out = (struct scenarios){.export = export, .arena = arena};
    now = &scenario_add(out, SCENARIO_NOW, "now", NULL)->load;
    now->reads = question->reads;
    load_add_all(now);
    why = plan_add(out, question->plan);
    if (!why && question->add)
        why = growth_add(out, question->add, question->seed);
    if (why)
        return why;
    // It is refused only at the maximum number of shards.
    (void)change_add(out, SCENARIO_DOUBLE, "double the shards",
                     &(struct steps){.text = slice_of_text("double")});
    balanced_add(out, "balance the load", false);
    balanced_add(out, "double and balance", true);
    outages_add(out);
    ring_add(out, question->seed);
    return NULL;
}

void scenarios_done(struct scenarios *scenarios)
{
    for (uint32_t i = 0; i < scenarios->count; i++)
        topology_free(scenarios->list[i]->topology);
}
