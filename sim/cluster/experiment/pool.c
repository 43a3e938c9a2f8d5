// SPDX-License-Identifier: Apache-2.0
// One measurement forms a pool on a perfect network, and then starts to lose datagrams and to pause
// members. It counts the accusations while every member runs. Then it kills one member, and waits
// until all know.
//
// The virtual network loses no stream, so the ping over TCP always rescues a failed probe. That is
// the best case. Each measurement is therefore repeated without streams, which is the worst.
//
// Pauses follow section V of Dadgar, Phillips and Currey, "Lifeguard" (2017): a member's messages
// wait in both directions, while its timers keep running.
#include "sim/cluster/experiment/pool.h"

#include "base/check.h"
#include "gossip/machine.h"
#include "sim/cluster/swarm/swarm.h"

#include <stdlib.h>

enum { JOIN_MS = 20, QUIET_MS = 10000, POLL_MS = 10, PATIENCE_MS = 1200000 };

static const double none = __builtin_nan("");

// Every member hears an accusation, but it counts once for each incarnation of the accused.
struct accusations {
    uint64_t count, of_healthy;
    uint64_t next_incarnation[POOL_MAX];
};

struct network {
    double loss;
    bool has_tcp;
};

struct pool {
    struct swarm swarm; // first, because the callbacks get only this
    const struct detection_setup *setup;
    struct network network;
    struct accusations suspicions, deaths;
    uint64_t next_pause_ms;
    size_t victim;
    uint64_t first_death_ms; // of the victim; 0: not yet
};

struct outcome {
    double suspicions, deaths, healthy_deaths, datagrams; // rates; `none` if the pool fell apart
    double first_s, all_s;
};

static void accusation_count(struct swarm *swarm, size_t observer, const struct swim_action *action)
{
    struct pool *pool = (struct pool *)swarm;
    struct accusations *kind = action->notice == SWIM_DEAD ? &pool->deaths : &pool->suspicions;
    size_t accused;

    (void)observer;
    if (action->notice != SWIM_DEAD && action->notice != SWIM_SUSPECT)
        return;
    accused = swarm_index(action->member->node_id);
    if (action->member->incarnation < kind->next_incarnation[accused])
        return;
    kind->next_incarnation[accused] = (uint64_t)action->member->incarnation + 1;
    kind->count += 1;
    kind->of_healthy += accused >= pool->setup->paused;
}

static void death_note(struct swarm *swarm, size_t observer, const struct swim_action *action)
{
    struct pool *pool = (struct pool *)swarm;

    if (action->notice == SWIM_DEAD && swarm_index(action->member->node_id) == pool->victim &&
        observer >= pool->setup->paused && !pool->first_death_ms)
        pool->first_death_ms = swarm->now_ms;
}

static void member_adjust(const struct swarm *swarm, size_t index, struct swim_settings *settings)
{
    (void)index;
    settings->measures_loss = ((const struct pool *)swarm)->setup->checks_loss;
}

// Extreme timings can keep a pool from forming.
static bool pool_form(struct swarm *swarm, uint32_t nodes)
{
    for (uint32_t i = 0; i < nodes; i++) {
        swarm_start(swarm, i);
        if (i > 0)
            swarm_join(swarm, i, rng_below(&swarm->rng, i));
        swarm_run(swarm, JOIN_MS);
    }
    do
        swarm_run(swarm, QUIET_MS);
    while (!swarm_agrees(swarm) && swarm->now_ms < PATIENCE_MS);
    return swarm_agrees(swarm);
}

static void pool_run(struct pool *pool, uint64_t ms)
{
    const struct detection_setup *setup = pool->setup;
    struct swarm *swarm = &pool->swarm;
    uint64_t end_ms = swarm->now_ms + ms;

    while (setup->paused && pool->next_pause_ms < end_ms) {
        swarm_run(swarm, pool->next_pause_ms - swarm->now_ms);
        for (uint32_t i = 0; i < setup->paused; i++)
            swarm->nodes[i].blocked_until_ms = swarm->now_ms + setup->pause_ms;
        pool->next_pause_ms += setup->pause_ms + setup->gap_ms;
    }
    swarm_run(swarm, end_ms - swarm->now_ms);
}

// A forgotten member cannot be accused, and without streams it rarely returns.
static bool has_fallen_apart(const struct swarm *swarm)
{
    for (size_t i = 0; i < swarm->count; i++) {
        if (swarm->nodes[i].swim->members.count < swarm->count)
            return true;
    }
    return false;
}

static bool all_have_detected(const struct pool *pool)
{
    for (size_t i = pool->setup->paused; i < pool->swarm.count; i++) {
        unsigned view = i == pool->victim ? MEMBER_DEAD : swarm_view(&pool->swarm, i, pool->victim);

        if (view == MEMBER_ALIVE || view == MEMBER_SUSPECT)
            return false;
    }
    return true;
}

// The victim and the observers are members that do not pause. There are no times if the pool had
// given up the victim before its crash, or never does.
static void crash_detect(struct pool *pool, struct outcome *out)
{
    struct swarm *swarm = &pool->swarm;
    uint64_t start_ms = swarm->now_ms, ms = 0;

    pool->victim = pool->setup->paused + rng_below(&swarm->rng, swarm->count - pool->setup->paused);
    swarm->noticed = death_note;
    swarm_kill(swarm, pool->victim);
    for (; ms < PATIENCE_MS && !all_have_detected(pool); ms += POLL_MS)
        pool_run(pool, POLL_MS);
    if (ms > 0 && ms < PATIENCE_MS)
        out->all_s = (double)ms / 1000;
    if (pool->first_death_ms)
        out->first_s = (double)(pool->first_death_ms - start_ms) / 1000;
}

// The time is rounded up to whole pauses, so that their share does not depend on it.
static uint64_t counted_ms(const struct detection_setup *setup)
{
    uint64_t cycle_ms = setup->paused ? setup->pause_ms + setup->gap_ms : 1;

    return (setup->seconds * UINT64_C(1000) + cycle_ms - 1) / cycle_ms * cycle_ms;
}

static double node_seconds(const struct trial *trial)
{
    return (double)trial->nodes * (double)counted_ms(trial->detection) / 1000;
}

static void accusations_count(struct pool *pool, const struct trial *trial, struct outcome *out)
{
    struct swarm *swarm = &pool->swarm;

    swarm->loss_permille = (uint32_t)(pool->network.loss * 1000 + 0.5);
    swarm->no_streams = !pool->network.has_tcp;
    swarm->loops_block = pool->setup->paused > 0;
    swarm->noticed = accusation_count;
    swarm->datagrams = 0;
    pool->next_pause_ms = swarm->now_ms;
    pool_run(pool, counted_ms(pool->setup));
    if (has_fallen_apart(swarm))
        return;
    out->suspicions = (double)pool->suspicions.count * 3600 / node_seconds(trial);
    out->deaths = (double)pool->deaths.count * 3600 / node_seconds(trial);
    out->healthy_deaths = (double)pool->deaths.of_healthy * 3600 / node_seconds(trial);
    out->datagrams = (double)swarm->datagrams / node_seconds(trial);
}

static struct outcome outcome_of(const struct trial *trial, uint64_t seed, struct network network)
{
    struct pool *pool = memory_new(sizeof *pool);
    struct outcome outcome = {none, none, none, none, none, none};

    pool->setup = trial->detection;
    pool->network = network;
    swarm_init(&pool->swarm, seed);
    pool->swarm.timing = pool->setup->timing;
    pool->swarm.adjust = member_adjust;
    if (pool_form(&pool->swarm, trial->nodes)) {
        accusations_count(pool, trial, &outcome);
        crash_detect(pool, &outcome);
    }
    swarm_done(&pool->swarm);
    free(pool);
    return outcome;
}

static void measure(const struct trial *trial, uint64_t seed, struct network network,
                    struct findings *out)
{
    const struct finding like = {
        .subject = network.has_tcp ? "udp+tcp" : "udp", .at = network.loss, .curve = true};
    struct outcome outcome = outcome_of(trial, seed, network);

    finding_add(out, like, "false-suspicions", outcome.suspicions);
    finding_add(out, like, "false-deaths", outcome.deaths);
    finding_add(out, like, "datagrams", outcome.datagrams);
    finding_add(out, like, "detection", outcome.all_s);
    finding_add(out, like, "first-detection", outcome.first_s);
    finding_add(out, like, "node-hours", node_seconds(trial) / 3600);
    finding_add(out, like, "fell-apart", !(outcome.datagrams >= 0));
    if (trial->detection->pause_ms)
        finding_add(out, like, "healthy-deaths", outcome.healthy_deaths);
}

static void losses_sweep(const struct trial *trial, uint64_t seed, struct findings *out)
{
    const struct list *loss = trial->detection->loss;

    for (size_t i = 0; i < loss->count; i++) {
        measure(trial, seed, (struct network){loss->values[i], .has_tcp = true}, out);
        measure(trial, seed, (struct network){loss->values[i], .has_tcp = false}, out);
    }
}

const struct question question_gossip = {.name = "gossip", .ask = losses_sweep};
