// SPDX-License-Identifier: Apache-2.0
// What /metrics shows of the state machine, beyond its status and latencies.
#ifndef NODE_OBSERVE_FIGURES_H
#define NODE_OBSERVE_FIGURES_H

#include "node/observe/traffic.h"

enum { SIBLING_STEPS = 7 }; // 2, 4, ..., 128

static inline uint64_t sibling_step(uint32_t step)
{
    return (uint64_t)2 << step;
}

// The writes that were added beside other values, by the number of values that the key then had.
struct sibling_counts {
    uint64_t counts[SIBLING_STEPS + 1]; // at most that step; the last: more than all steps
    uint64_t sum;
};

static inline void sibling_counts_add(struct sibling_counts *siblings, uint32_t values)
{
    uint32_t step = 0;

    while (step < SIBLING_STEPS && values > sibling_step(step))
        step++;
    siblings->counts[step] += 1;
    siblings->sum += values;
}

struct figures {
    uint32_t members;       // in the topology, unless removed as dead
    uint32_t members_alive; // of those, by gossip, including this node
    uint32_t shards_without_quorum;
    uint64_t slow_requests;
    struct sibling_counts siblings;
    const struct bucket_totals *buckets; // NULL: not to be shown
    uint64_t page_reads, page_reads_in_flight;
    uint64_t loop_faults;
    bool is_cached; // the whole data file
};

#endif
