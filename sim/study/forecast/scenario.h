// SPDX-License-Identifier: Apache-2.0
// The measured load on clusters that do not exist yet. Topology changes go through the planner of
// the node, so the forecast for a node that is already running has the very owners that a commit
// would produce.
#ifndef SIM_STUDY_FORECAST_SCENARIO_H
#define SIM_STUDY_FORECAST_SCENARIO_H

#include "sim/study/forecast/load.h"
#include "sim/study/question/risk.h"

enum { RING_DRAWS = 21, SCENARIOS_MAX = 2 * SITES_MAX + 10 };

enum scenario_kind {
    SCENARIO_NOW,
    SCENARIO_PLAN,    // steps that the user gave or staged
    SCENARIO_ADD,     // nodes like the busiest ones join
    SCENARIO_DOUBLE,  // twice the shards
    SCENARIO_BALANCE, // placement by load, without and with a doubling
    SCENARIO_LOSS,    // a region, a zone or a node is down
    SCENARIO_RING     // of RING_DRAWS random rings, the one with the median peak
};

struct scenario {
    enum scenario_kind kind;
    const char *name;
    struct topology *topology; // on the heap, or NULL if the load uses that of the export
    struct load load;
    uint32_t moved;             // replicas that get a new owner
    double peak_low, peak_high; // of a ring: in its best and worst draw
};

struct scenario_options {
    enum level reads;
    const char *plan; // steps, separated by semicolons; NULL: the staged ones, if any
    uint32_t add;     // nodes
    uint64_t seed;
};

struct scenarios {
    const struct export *export;
    struct arena *arena;
    struct scenario *list[SCENARIOS_MAX]; // the first is SCENARIO_NOW
    uint32_t count;
};

// Returns NULL, or why the user's plan is impossible. Call scenarios_done either way.
const char *scenarios_make(const struct export *export, const struct scenario_options *question,
                           struct arena *arena, struct scenarios *out);
void scenarios_done(struct scenarios *scenarios);

// The operations per second of the busiest member.
double scenario_peak(const struct scenario *scenario);

// What failures of random nodes that own replicas would do to the scenario's topology.
struct risk scenario_risk(const struct scenario *scenario);

#endif
