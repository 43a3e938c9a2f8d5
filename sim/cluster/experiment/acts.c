// SPDX-License-Identifier: Apache-2.0
#include "sim/cluster/experiment/acts.h"

#include "base/check.h"
#include "base/err.h"
#include "node/data/planner/sample.h"
#include "node/data/planner/step.h"
#include "node/data/region.h"
#include "node/data/repair.h"
#include "sim/cluster/experiment/recovery.h"
#include "sim/cluster/experiment/regions.h"
#include "sim/cluster/world/host.h"
#include "sim/cluster/world/net.h"

#include <inttypes.h>
#include <stdlib.h>

enum { LOOK_US = 50000, FOUND_US = 100000, FOUND_ROUNDS_MAX = 600, PLAN_TIMEOUT_MS = 10000 };

// ---- the cluster --------------------------------------------------------------------------------

void acts_settings(struct play *play, struct sim_settings *out)
{
    const struct script *script = play->setup->script;
    uint32_t nodes = play->trial->nodes;

    if (!script && !play->setup->regions.count)
        return;
    play->zone_names = memory_new(nodes * sizeof *play->zone_names);
    play->region_names = memory_new(nodes * sizeof *play->region_names);
    play->apart_us = memory_new((size_t)nodes * nodes * sizeof *play->apart_us);
    for (uint32_t from = 0; from < nodes; from++) {
        int zone = script ? script_zone(script, from) : -1;

        play->zone_names[from] = zone < 0 ? "" : script->zones[zone].name;
        play->region_names[from] = cluster_region_of(play->setup, from);
        for (uint32_t to = 0; to < nodes; to++)
            play->apart_us[from * nodes + to] = cluster_apart_us(play->setup, from, to);
    }
    regions_write(&play->setup->regions, &play->copies);
    buffer_add_u8(&play->copies, 0);
    out->founders = play->setup->founders;
    out->zones = play->zone_names;
    out->regions = play->region_names;
    out->copies = play->setup->regions.count ? (const char *)play->copies.data : NULL;
    out->apart_us = play->apart_us;
}

static uint32_t node_of(const struct play *play, uint64_t id)
{
    uint32_t node = 0;

    while (host_member(play->sim, node)->id != id)
        node += 1;
    return node;
}

// What clients go by, and what is told of changes.
static void record_take(struct play *play, const struct topology *topology)
{
    size_t places = (size_t)topology->shards * topology->replicas;
    uint16_t nodes[SIM_NODES_MAX];

    topology_free(play->record);
    play->record = topology_clone(topology);
    play->key_seed = topology->seed;
    for (uint32_t i = 0; i < topology->member_count; i++)
        nodes[i] = (uint16_t)node_of(play, topology->members[i].id);
    owners_done(&play->owners);
    play->owners = (struct owners){topology->shards, topology->replicas,
                                   memory_new(places * sizeof *play->owners.rows)};
    for (size_t i = 0; i < places; i++)
        play->owners.rows[i] = nodes[topology->owners[i]];
}

// The newest record of all nodes; how many of the founders have one.
static uint32_t record_follow(struct play *play)
{
    uint32_t having = 0;

    for (uint32_t i = 0; i < play->trial->nodes; i++) {
        const struct node *node = host_node(play->sim, i);
        const struct topology *topology = node ? node_topology(node) : NULL;

        having += topology != NULL;
        if (topology && (!play->record || topology->epoch > play->record->epoch))
            record_take(play, topology);
    }
    return having;
}

void acts_found(struct play *play)
{
    check(sim_init(play->sim, play->trial->setup.shards, play->trial->setup.replicas) == 0);
    for (uint32_t i = play->founders; i < play->trial->nodes; i++)
        check(host_start(play->sim, i) == 0);
    for (int i = 0; i < FOUND_ROUNDS_MAX && record_follow(play) < play->founders; i++)
        sim_run(play->sim, sim_now_us(play->sim) + FOUND_US);
}

void acts_done(struct play *play)
{
    topology_free(play->record);
    free(play->zone_names);
    free(play->region_names);
    buffer_done(&play->copies);
    free(play->apart_us);
    free(play->requests);
}

// ---- changes of the cluster ---------------------------------------------------------------------

// Samples the requests since the previous balance.
static struct slice balance_steps(const struct play *play)
{
    struct arena *arena = &play->setup->series->texts;
    uint32_t shards = play->record->shards;
    struct load_sample sample = {.loads = arena_new(arena, shards * sizeof *sample.loads)};
    struct buffer text = {0};
    struct slice steps;

    for (uint32_t i = 0; i < SHARDS_MAX; i++) {
        sample.loads[i & (shards - 1)] += play->requests[i];
        play->requests[i] = 0;
    }
    sample_write_step(&sample, play->record, &text);
    steps = arena_copy(arena, buffer_slice(&text));
    buffer_done(&text);
    return steps;
}

void acts_plan(const struct play *play, const struct ask *ask, struct request *out)
{
    request_init(out, METHOD_PLAN);
    out->plan.action = PLAN_COMMIT;
    out->plan.steps = slice_of_text(play->setup->script->acts[ask->key].steps);
    if (slice_is(out->plan.steps, STEP_BALANCE))
        out->plan.steps = balance_steps(play);
    out->timeout_ms = PLAN_TIMEOUT_MS;
}

static uint64_t since_us(const struct play *play)
{
    return sim_now_us(play->sim) - play->from_us;
}

void acts_planned(struct play *play, const struct ask *ask, const struct reply *reply)
{
    const struct act *act = &play->setup->script->acts[ask->key];
    struct series *series = play->setup->series;
    const char *text;

    if (reply && !reply->err)
        return;
    text = arena_text(&series->texts, "%s: refused: %.*s", act->text,
                      reply ? (int)reply->text.size : 0,
                      reply && reply->text.size ? (const char *)reply->text.data : "");
    series_note(series, since_us(play), reply ? text : "no node accepted the request");
}

static void plan_begin(struct play *play, uint32_t number)
{
    uint32_t node = 0;

    while (node + 1 < play->trial->nodes &&
           (host_state(play->sim, node) != HOST_UP || !node_topology(host_node(play->sim, node))))
        node += 1;
    ask_begin(play,
              &(struct ask){.kind = ASK_PLAN, .method = METHOD_PLAN, .node = node, .key = number});
}

// ---- links --------------------------------------------------------------------------------------

static bool is_other(const struct act *act, uint32_t node)
{
    static const struct node_set none;

    if (memcmp(&act->others, &none, sizeof none) == 0)
        return !node_set_has(&act->nodes, node);
    return node_set_has(&act->others, node);
}

static void links_cut(struct play *play, const struct act *act, bool cut)
{
    uint32_t nodes = play->trial->nodes;

    for (uint32_t from = 0; from < nodes; from++) {
        for (uint32_t to = 0; to < nodes; to++) {
            if (!node_set_has(&act->nodes, from) || !is_other(act, to))
                continue;
            net_cut(play->sim, from, to, cut);
            if (act->kind == ACT_CUT)
                net_cut(play->sim, to, from, cut);
        }
    }
}

// ---- nodes --------------------------------------------------------------------------------------

static void node_slow(struct play *play, uint32_t node, uint32_t factor)
{
    host_slow(play->sim, node, factor);
    host_slow_disk(play->sim, node, factor);
}

static void node_begin(struct play *play, const struct act *act, uint32_t node)
{
    if (act->kind == ACT_KILL)
        host_stop(play->sim, node, HOST_KILLED);
    else if (act->kind == ACT_POWER)
        host_stop(play->sim, node, HOST_POWER_OFF);
    else if (act->kind == ACT_REPLACE)
        recovery_begin(play, node);
    else if (act->kind == ACT_LOSS)
        net_lose_packets(play->sim, node, act->share);
    else if (act->kind == ACT_START)
        (void)host_start(play->sim, node);
    else if (act->kind == ACT_PAUSE)
        host_pause(play->sim, node);
    else if (act->kind == ACT_RESUME)
        host_resume(play->sim, node);
    else if (act->kind == ACT_SLOW)
        node_slow(play, node, act->factor);
    else if (act->kind == ACT_STALL)
        host_stall_disk(play->sim, node, sim_now_us(play->sim) + act->for_us);
}

static void node_end(struct play *play, const struct act *act, uint32_t node)
{
    if (act->kind == ACT_KILL || act->kind == ACT_POWER || act->kind == ACT_REPLACE)
        (void)host_start(play->sim, node);
    else if (act->kind == ACT_LOSS)
        net_lose_packets(play->sim, node, 0);
    else if (act->kind == ACT_PAUSE)
        host_resume(play->sim, node);
    else if (act->kind == ACT_SLOW)
        node_slow(play, node, 1);
}

// ---- in time ------------------------------------------------------------------------------------

// The number of an act, and a node of it.
static uint64_t call_number(unsigned act, uint32_t node)
{
    return (uint64_t)act * SIM_NODES_MAX + node;
}

static void act_begins(void *data, uint64_t number)
{
    struct play *play = data;
    uint32_t which = (uint32_t)(number / SIM_NODES_MAX);
    const struct act *act = &play->setup->script->acts[which];

    if (act->kind == ACT_PLAN)
        plan_begin(play, which);
    else if (act->kind == ACT_RATE)
        users_rate(play, act->rate);
    else if (act->kind == ACT_HEAL)
        net_heal(play->sim);
    else if (act->kind == ACT_CUT || act->kind == ACT_ONEWAY)
        links_cut(play, act, true);
    else
        node_begin(play, act, number % SIM_NODES_MAX);
}

// Whether the script resumes the node after this pause has first begun, and by that time.
static bool is_resumed(const struct play *play, const struct act *pause, uint32_t node,
                       uint64_t by_us)
{
    const struct script *script = play->setup->script;

    for (const struct act *act = script->acts; act < script->acts + script->act_count; act++) {
        if (pause->kind == ACT_PAUSE && act->kind == ACT_RESUME &&
            node_set_has(&act->nodes, node) && act->at_us > pause->at_us &&
            play->from_us + act->at_us <= by_us)
            return true;
    }
    return false;
}

static void act_ends(void *data, uint64_t number)
{
    struct play *play = data;
    const struct act *act = &play->setup->script->acts[number / SIM_NODES_MAX];

    if (act->kind == ACT_CUT || act->kind == ACT_ONEWAY)
        links_cut(play, act, false);
    else
        node_end(play, act, number % SIM_NODES_MAX);
    if (act->every_us && play->measuring) {
        uint64_t end_us = sim_now_us(play->sim) + act->every_us;

        if (is_resumed(play, act, number % SIM_NODES_MAX, end_us - act->for_us))
            return;
        sim_call(play->sim, end_us - act->for_us, act_begins, play, number);
        sim_call(play->sim, end_us, act_ends, play, number);
    }
}

static void act_schedule(struct play *play, unsigned which)
{
    const struct act *act = &play->setup->script->acts[which];
    uint64_t at_us = play->from_us + act->at_us;
    bool once = act->kind >= ACT_CUT;

    for (uint32_t node = 0; node < (once ? 1 : play->trial->nodes); node++) {
        if (!once && !node_set_has(&act->nodes, node))
            continue;
        sim_call(play->sim, at_us, act_begins, play, call_number(which, node));
        if (act->for_us || act->kind == ACT_REPLACE)
            sim_call(play->sim, at_us + act->for_us, act_ends, play, call_number(which, node));
        at_us += act->apart_us;
    }
}

// ---- the series ---------------------------------------------------------------------------------

static void look(void *data, uint64_t number)
{
    struct play *play = data;

    (void)number;
    (void)record_follow(play);
    if (play->measuring)
        sim_call(play->sim, sim_now_us(play->sim) + LOOK_US, look, play, 0);
}

static void moving_count(struct play *play, uint64_t us)
{
    const struct topology *record = play->record;

    for (uint32_t i = 0; i < record->handover_count; i++) {
        const struct handover *handover = &record->handovers[i];
        uint16_t member =
            handover->heir == MEMBER_NONE ? record->owners[handover->place] : handover->heir;

        *series_at(play->setup->series, us, node_of(play, record->members[member].id),
                   SERIES_moving) += 1;
    }
}

static void sample(void *data, uint64_t interval);

// At the end of an interval; the last one may be shorter.
static void sample_later(struct play *play, uint64_t interval)
{
    uint64_t end_us = (interval + 1) * play->setup->series->every_us;
    uint64_t last_us = (uint64_t)(play->setup->seconds * SECOND_US + 0.5);

    if (interval < play->setup->series->intervals)
        sim_call(play->sim, play->from_us + (end_us < last_us ? end_us : last_us) - 1, sample, play,
                 interval);
}

static void sample(void *data, uint64_t interval)
{
    struct play *play = data;
    struct series *series = play->setup->series;
    uint64_t us = interval * series->every_us;

    for (uint32_t node = 0; node < series->nodes; node++) {
        uint64_t handled = host_handled(play->sim, node);

        *series_at(series, us, node, SERIES_up) = host_state(play->sim, node) == HOST_UP;
        *series_at(series, us, node, SERIES_load) =
            (double)grown(play->work[node].handled, handled);
        play->work[node].handled = handled;
    }
    moving_count(play, us);
    sample_later(play, interval + 1);
}

static bool is_owner(const struct play *play, uint32_t shard, uint32_t node)
{
    int member = topology_member(play->record, host_member(play->sim, node)->id);

    return member >= 0 && shard < play->record->shards &&
           topology_rank(play->record, shard, member) >= 0;
}

static void page_count(struct play *play, uint32_t from, const struct message *message)
{
    struct series *series = play->setup->series;
    struct reader reader = reader_of(message->payload);
    struct page page;

    arena_reset(&series->scratch);
    if (message->err || !message->payload.size || page_decode(&reader, &series->scratch, &page))
        return;
    *series_at(series, since_us(play), from,
               is_owner(play, page.shard, from) ? SERIES_repaired : SERIES_handed_over) +=
        page.count;
}

void acts_message(struct play *play, uint32_t from, uint32_t to, const struct message *message)
{
    struct series *series = play->setup->series;

    if (!play->setup->script || !play->measuring)
        return;
    if (message->kind == MESSAGE_SYNCED || message->kind == MESSAGE_FILLED)
        page_count(play, from, message);
    else if (sim_is_read_repair(message))
        *series_at(series, since_us(play), from, SERIES_repaired) += 1;
    else if (message->kind == MESSAGE_APPLY && message->replica.guest)
        *series_at(series, since_us(play), to, SERIES_stood_in) += 1;
}

void acts_begin(struct play *play)
{
    if (!play->setup->script)
        return;
    for (unsigned i = 0; i < play->setup->script->act_count; i++)
        act_schedule(play, i);
    play->requests = memory_new(SHARDS_MAX * sizeof *play->requests);
    look(play, 0);
    sample_later(play, 0);
}
