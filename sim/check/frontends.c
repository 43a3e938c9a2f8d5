// SPDX-License-Identifier: Apache-2.0
#include "sim/check/frontends.h"

#include "sim/check/machines.h"
#include "sim/check/regions.h"
#include "sim/dynamo/workload.h"
#include "sim/redis/workload.h"

static const struct {
    enum knob clients;
    const struct frontend_workload *workload;
} workloads[] = {
    {KNOB_REDIS, &redis_workload},

    {KNOB_DYNAMO, &dynamo_workload},
};

static bool has_faults(const struct knobs *knobs)
{
    bool any = knobs->at[KNOB_BURY];

    for (int knob = 0; knob < KNOBS; knob++)
        any |= knob_is_fault((enum knob)knob) && knobs->at[knob];
    return any;
}

// Redis commands on one key take turns, each for several round trips. With many clients and slow
// links, the last in the queue rightly times out.
static bool keeps_up(const struct knobs *knobs)
{
    enum { QUEUE_DELAY_US_MAX = 80000 };

    return machines_keep_up(knobs) &&
           knobs->at[KNOB_REDIS] * (knobs->at[KNOB_DELAY_US] + knobs->at[KNOB_WAN_US]) <=
               QUEUE_DELAY_US_MAX;
}

struct frontend *frontends_start(struct sim *sim, const struct knobs *knobs, uint64_t seed,
                                 struct verdict *verdict)
{
    const uint64_t *at = knobs->at;
    struct frontend_setup setup = {.sim = sim,
                                   .verdict = verdict,
                                   .seed = seed,
                                   .nodes = regions_client_nodes(knobs, seed),
                                   .seconds = (uint32_t)at[KNOB_SECONDS],
                                   .replicas = (uint32_t)at[KNOB_REPLICAS],
                                   .has_faults = has_faults(knobs),
                                   .has_moves = at[KNOB_MOVES_MS],
                                   .loses_disks = knobs_destroy(knobs),
                                   .skews_clocks = at[KNOB_FAULT_CLOCK],
                                   .has_old_nodes = at[KNOB_OLD],
                                   .keeps_up = keeps_up(knobs),
                                   .is_fast = machines_are_fast(knobs)};

    setup.is_remote = at[KNOB_LOCAL_DEFAULT] && !(setup.nodes & layout_of_knobs(knobs).nodes[0]);
    for (size_t i = 0; i < sizeof workloads / sizeof *workloads; i++) {
        setup.clients = (uint32_t)at[workloads[i].clients];
        if (setup.clients && workloads[i].workload)
            return frontend_new(&setup, workloads[i].workload);
    }
    return NULL;
}
