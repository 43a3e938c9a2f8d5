// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/check/frontends.h"

#include "sim/faults/check/machines.h"
#include "sim/faults/check/regions.h"
#include "sim/faults/dynamo/workload.h"
#include "sim/faults/native/inspectors.h"
#include "sim/faults/native/library.h"
#include "sim/faults/native/pipelines.h"
#include "sim/faults/native/quotas.h"
#include "sim/faults/native/retriers.h"
#include "sim/faults/redis/workload.h"

static const struct {
    enum knob clients;
    const struct frontend_workload *workload;
} workloads[] = {
    {KNOB_INSPECTORS, &inspectors_workload}, {KNOB_REDIS, &redis_workload},
    {KNOB_DYNAMO, &dynamo_workload},         {KNOB_RETRIERS, &retriers_workload},
    {KNOB_LIBRARY, &library_workload},       {KNOB_QUOTAS, &quotas_workload},
};

static bool has_faults_besides(const struct knobs *knobs, int ignored)
{
    bool any = knobs->at[KNOB_BURY] || knobs->at[KNOB_QUOTAS];

    for (int knob = 0; knob < KNOBS; knob++)
        any |= knob_is_fault((enum knob)knob) && knobs->at[knob] && knob != ignored;
    return any;
}

// Redis commands on one key take turns, each for several round trips. With many clients and slow
// links, the last in the queue rightly times out.
static bool has_short_queues(const struct knobs *knobs)
{
    enum { QUEUE_DELAY_US_MAX = 80000 };

    return knobs->at[KNOB_REDIS] * (knobs->at[KNOB_DELAY_US] + knobs->at[KNOB_WAN_US]) <=
           QUEUE_DELAY_US_MAX;
}

// A write that passes through a relay can be overtaken. Runs with retriers have no corrupt records,
// which could send a write to another coordinator.
static bool keeps_order(const struct knobs *knobs)
{
    return knobs->at[KNOB_RETRIERS] && machines_keep_up(knobs) && !layout_of_knobs(knobs).count;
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
                                   .has_faults = has_faults_besides(knobs, KNOBS),
                                   .has_local_faults =
                                       has_faults_besides(knobs, KNOB_FAULT_WAN_CUT),
                                   .has_moves = at[KNOB_MOVES_MS],
                                   .loses_disks = knobs_destroy(knobs),
                                   .skews_clocks = at[KNOB_FAULT_CLOCK] || at[KNOB_FAULT_SUSPEND],
                                   .has_short_queues = has_short_queues(knobs),
                                   .keeps_up = machines_keep_up(knobs) && has_short_queues(knobs),
                                   .is_local = at[KNOB_LOCAL_DEFAULT],
                                   .is_everywhere = at[KNOB_EVERYWHERE],
                                   .has_tags = at[KNOB_REDIS_TAGS],
                                   .has_tag_counters = at[KNOB_REDIS_TAGS] == 2,
                                   .has_watch = at[KNOB_REDIS_WATCH],
                                   .has_blind_puts = at[KNOB_DYNAMO_BLIND],
                                   .has_sorted_sets = at[KNOB_REDIS_SORTED],
                                   .evicts_pages = at[KNOB_UNCACHED],
                                   .is_shared = at[KNOB_NATIVE] || at[KNOB_COUNTING],
                                   .is_fast = machines_are_fast(knobs)};
    struct frontend *list = NULL;

    setup.has_succession = setup.is_fast && !setup.is_local;
    for (size_t i = 0; i < sizeof workloads / sizeof *workloads; i++) {
        setup.clients = (uint32_t)at[workloads[i].clients];
        if (setup.clients)
            list = frontend_new(&setup, workloads[i].workload, list);
    }
    // As the head of the list, it finishes each phase before the other workloads begin it.
    return keeps_order(knobs) ? frontend_new(&setup, &pipelines_workload, list) : list;
}
