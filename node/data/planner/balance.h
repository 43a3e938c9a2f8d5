// SPDX-License-Identifier: Apache-2.0
// Placement by measured load. A member's load is given relative to its fair part of its region's
// load, which follows from the weights. The peak is the highest load of any member.
#ifndef NODE_DATA_PLANNER_BALANCE_H
#define NODE_DATA_PLANNER_BALANCE_H

#include "node/data/planner/draft.h"

enum { BALANCE_SPACE_PERCENT = 125 }; // of its share of the replicas that a member may be given

struct load_sample {
    uint32_t *loads;        // by shard: requests to each replica. Counts, which also tell the noise
    uint32_t first_percent; // how much more work a first owner does than the others
    const bool *is_full;    // by member: it has no space for more replicas. May be NULL
};

struct balance {
    double before, after; // peaks
    uint32_t moves;       // replicas
    uint32_t busiest;     // the member with the peak afterwards
    bool is_even;         // that peak is within the noise of 1
};

// Moves few replicas of the draft so that the peak falls, or none if the gain is within the noise.
// The work is bounded, so a very large table may need several calls.
struct balance balance_draft(struct draft *draft, const struct load_sample *sample);

// Writes the load of each member, and returns the peak.
double balance_loads(const struct draft *draft, const struct load_sample *sample, double *out);

#endif
