// SPDX-License-Identifier: Apache-2.0
// `quorate-sim cluster --script`: a script is read, each of its variants played, and what happened
// when delivered as a table, CSV, JSON and a page.
#ifndef SIM_CLUSTER_EXPERIMENT_TIMELINE_H
#define SIM_CLUSTER_EXPERIMENT_TIMELINE_H

#include "sim/cluster/experiment/options.h"
#include "sim/cluster/experiment/script.h"
#include "sim/cluster/experiment/series.h"
#include "sim/common/output/answer.h"
#include "sim/study/placement/grid.h"

// `options` are those of the command line, which is read again for each variant. Returns the exit
// code.
int timeline_command(const struct cluster_options *options, int argc, char **argv,
                     grid_maker *make);

// See cluster_script_json.
bool timeline_run_text(const char *text, grid_maker *make, struct buffer *out);

// ---- for the files of this folder: what was played, as texts (timeline_show.c) ------------------

struct variant {
    const char *name; // "" when nothing is compared
    struct cluster_options options;
    struct grid grid;
    struct cluster_setup setup;
    struct series series;
};

struct timeline {
    struct script script;
    struct variant *variants;
    unsigned count;
};

// A line for each variant, over the whole run. In the arena.
struct answer timeline_answer(const struct timeline *timeline, struct arena *arena);

void timeline_csv(const struct timeline *timeline, struct buffer *out);
void timeline_json(const struct timeline *timeline, struct buffer *out);
void timeline_table(const struct timeline *timeline, unsigned columns, struct buffer *out);
void timeline_page(const struct timeline *timeline, struct buffer *out);

// Each chart as a file. 0, or the exit code after a complaint.
int timeline_charts(const struct timeline *timeline, const char *folder, const char *program);

// A few numbers that stand for many rows: those of a node from one interval up to another. Not a
// number when there is none.
enum curve {
    CURVE_ANSWERED, // share
    CURVE_READ,     // ms: the highest 99th percentile
    CURVE_WRITE,
    CURVE_STALE,    // share of reads
    CURVE_SIBLINGS, // share of reads
    CURVE_REPAIR,   // keys a second, by stand-ins and others
    CURVE_MOVING,   // places, at most
    CURVE_BUSIEST   // load of the busiest node over the average of the running ones
};
struct span {
    uint32_t from;
    uint32_t to;
};
double series_curve(const struct series *series, uint32_t node, struct span span, enum curve curve);

#endif
