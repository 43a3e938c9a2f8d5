// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/redis/workload.h"

#include "base/check.h"
#include "base/err.h"
#include "sim/cluster/world/host.h"
#include "sim/faults/redis/committers.h"
#include "sim/faults/redis/cross_tag.h"
#include "sim/faults/redis/keys.h"
#include "sim/faults/redis/liveness.h"
#include "sim/faults/redis/optimists.h"
#include "sim/faults/redis/pipeliner.h"
#include "sim/faults/redis/players.h"
#include "sim/faults/redis/rankers.h"
#include "sim/faults/redis/renames.h"
#include "sim/faults/redis/renewers.h"
#include "sim/faults/redis/tagged.h"

#include <stdlib.h>

#define TEXT(literal)                                                                              \
    {                                                                                              \
        (const uint8_t *)literal, sizeof literal - 1                                               \
    }

enum {
    WARM_UP_US = 5000000, // until nodes that have just started know the cluster
    SETUP_RETRY_US = 500000,
    SETUP_SPREAD_US = 11000000 // until a change of users holds on every node
};

static const struct request strict_setup[] = {
    {.method = METHOD_BUCKET_SET,
     .set = BUCKET_SET_STRICT,
     .bucket_set.properties = {.strict = true}},
    {.method = METHOD_BUCKET_SHOW}}; // at every member, as the manual says: it may miss the change

// The clients may use the keys of the workload, and no others.
static const struct request user_setup[] = {
    {.method = METHOD_ACCESS, .access.action = ACCESS_ADD, .access.user = TEXT("root")},
    {.method = METHOD_ACCESS,
     .access.action = ACCESS_GIVE,
     .access.user = TEXT("root"),
     .access.rights = ACCESS_ALL},
    {.method = METHOD_ACCESS, .access.action = ACCESS_ADD, .access.user = TEXT("app")},
    {.method = METHOD_ACCESS,
     .access.action = ACCESS_GIVE,
     .access.user = TEXT("app"),
     .bucket = TEXT("$redis.0"),
     .access.prefix = TEXT("k"),
     .access.rights = ACCESS_READ | ACCESS_WRITE},
    {.method = METHOD_ACCESS,
     .access.action = ACCESS_GIVE,
     .access.user = TEXT("app"),
     .bucket = TEXT("$redis.1"),
     .access.rights = ACCESS_READ | ACCESS_WRITE},
    {.method = METHOD_ACCESS, .access.action = ACCESS_ON}};

// ---- the administrator --------------------------------------------------------------------------

static void setup_step(void *data, uint64_t number);

static void start_clients(void *data, uint64_t has_waited)
{
    struct redis_run *run = data;

    run->busy -= (uint32_t)has_waited;
    if (run->phase == FRONTEND_PREPARE || run->phase == FRONTEND_STOP ||
        run->phase == FRONTEND_ROLLED)
        return;
    redis_players_start(run);
    redis_renames_start(run->renames);
    redis_rankers_start(run->rankers);
    redis_tagged_start(run->tagged);
    redis_cross_tag_start(run->cross_tag);
    redis_optimists_start(run->optimists);
    redis_renewers_start(run->renewers);
    redis_committers_start(run->committers);
    redis_pipeliner_start(run->pipeliner);
    redis_liveness_start(run->liveness);
}

static void setup_answer(void *data, uint64_t node, const struct reply *reply)
{
    struct redis_run *run = data;
    struct sim *sim = run->frontend->setup.sim;
    bool verifies = run->setup->method == METHOD_BUCKET_SHOW;
    bool repeats = reply->err || (verifies && !reply->rules.properties.strict);

    if (reply->err)
        sim_tell(sim, 0, "redis setup: %s %.*s", err_code(reply->err), (int)reply->text.size,
                 (const char *)reply->text.data);
    if (!repeats && verifies)
        run->unverified &= ~(UINT64_C(1) << node);
    if (!repeats && !(verifies && run->unverified)) {
        run->setup += 1;
        run->setup_count -= 1;
    }
    if (run->setup_count)
        sim_call(sim, sim_now_us(sim) + (repeats ? SETUP_RETRY_US : 0), setup_step, run, 0);
    else
        sim_call(sim, sim_now_us(sim) + (run->ports.user.size ? SETUP_SPREAD_US : 0), start_clients,
                 run, true);
}

static void setup_ask(void *data, uint64_t node)
{
    struct redis_run *run = data;
    struct request request = *run->setup;

    request.r = request.w = request.pr = request.pw = LEVEL_DEFAULT;
    if (!host_node(run->frontend->setup.sim, (uint32_t)node)) {
        setup_answer(run, node, &(struct reply){.err = ERR_CONNECT, .text = TEXT("")});
        return;
    }
    (void)frontend_ask(
        run->frontend, (uint32_t)node,
        &(struct frontend_question){&request, {.is_node = true}, setup_answer, run, node});
}

// A bit for each node that is a member according to the first node.
static uint64_t members_of(const struct sim *sim)
{
    const struct topology *topology = host_node(sim, 0) ? node_topology(host_node(sim, 0)) : NULL;
    uint64_t members = 0;

    for (uint32_t node = 0; node < sim_nodes(sim); node++) {
        if (!topology || topology_member(topology, host_member(sim, node)->id) >= 0)
            members |= UINT64_C(1) << node;
    }
    return members;
}

// Changes are made at the same member, which then knows what the previous step did.
static void setup_step(void *data, uint64_t number)
{
    struct redis_run *run = data;
    uint32_t node = (uint32_t)__builtin_ctzll(run->setup->method == METHOD_BUCKET_SHOW
                                                  ? run->unverified
                                                  : members_of(run->frontend->setup.sim));

    (void)number;
    frontend_send(run->frontend, node, (struct frontend_call){setup_ask, run, node});
}

static void set_up(struct redis_run *run, const struct request *requests, size_t size)
{
    run->setup = requests;
    run->setup_count = (uint32_t)(size / sizeof *requests);
    run->busy += 1;
    setup_step(run, 0);
}

// ---- the workload -------------------------------------------------------------------------------

static void enter(void *data, enum frontend_phase phase)
{
    struct redis_run *run = data;

    run->phase = phase;
    if (phase != FRONTEND_ROLLED)
        run->phase_began_us = redis_now_us(run);
    if (phase == FRONTEND_PREPARE && !run->frontend->setup.has_faults) {
        run->busy += 1;
        sim_call(run->frontend->setup.sim, redis_now_us(run) + WARM_UP_US, start_clients, run,
                 true);
    }
    if (run->has_strict_bucket && phase == FRONTEND_PREPARE) {
        run->unverified = members_of(run->frontend->setup.sim);
        set_up(run, strict_setup, sizeof strict_setup);
    } else if (phase == FRONTEND_HEALTHY && run->checks_users) {
        run->ports.user = slice_of_text("app");
        run->frontend->nodes &= members_of(run->frontend->setup.sim); // only they know the users
        set_up(run, user_setup, sizeof user_setup);
    } else {
        start_clients(run, false);
    }
}

static void *create(struct frontend *frontend)
{
    const struct frontend_setup *setup = &frontend->setup;
    struct redis_run *run = memory_new(sizeof *run);
    struct rng *rng = &run->rng;

    run->frontend = run->ports.frontend = frontend;
    rng_init(rng, rng_mix(rng_mix(setup->seed) ^ 0x4ed15));
    run->epoch_ms = host_wall_ms(setup->sim, 0);
    run->has_strict_bucket = rng_below(rng, 4) == 0;
    run->rules = (struct redis_rules){.spans_regions = setup->is_everywhere};
    run->has_locks = !setup->loses_disks && !setup->skews_clocks && !run->rules.spans_regions;
    run->flushes = rng_below(rng, 4) == 0;
    run->flushes_all = run->flushes && rng_below(rng, 3) == 0 && !setup->is_shared;
    run->checks_users = rng_below(rng, 5) == 0 && !setup->is_shared;
    run->bulks = rng_below(rng, 4) ? 0 : 2;
    run->players = redis_players_new(run);
    run->renames = redis_renames_new(run);
    run->rankers = redis_rankers_new(run);
    run->tagged = redis_tagged_new(run);
    run->cross_tag = redis_cross_tag_new(run);
    run->optimists = redis_optimists_new(run);
    run->renewers = redis_renewers_new(run);
    run->committers = redis_committers_new(run);
    run->pipeliner = redis_pipeliner_new(run);
    run->liveness = redis_liveness_new(run);
    return run;
}

static void destroy(void *data)
{
    struct redis_run *run = data;

    redis_players_free(run->players);
    redis_renames_free(run->renames);
    redis_rankers_free(run->rankers);
    redis_tagged_free(run->tagged);
    redis_cross_tag_free(run->cross_tag);
    redis_optimists_free(run->optimists);
    redis_renewers_free(run->renewers);
    redis_committers_free(run->committers);
    redis_pipeliner_free(run->pipeliner);
    redis_liveness_free(run->liveness);
    redis_ports_done(&run->ports);
    for (uint32_t i = 0; i < REDIS_KEYS_MAX; i++)
        buffer_done(&run->targets[i].key.ops);
    buffer_done(&run->sizes);
    free(run);
}

static bool is_busy(void *data)
{
    return ((const struct redis_run *)data)->busy > 0;
}

static bool resume(void *data, uint32_t node)
{
    return redis_ports_resume(&((struct redis_run *)data)->ports, node);
}

static void crashed(void *data, uint32_t node)
{
    redis_ports_crashed(&((struct redis_run *)data)->ports, node);
}

static void judge(void *data)
{
    redis_keys_judge(data);
    redis_rankers_judge(((struct redis_run *)data)->rankers);
}

const struct frontend_workload redis_workload = {.create = create,
                                                 .destroy = destroy,
                                                 .phase = enter,
                                                 .is_busy = is_busy,
                                                 .resume = resume,
                                                 .crashed = crashed,
                                                 .judge = judge};
