// SPDX-License-Identifier: Apache-2.0
// The grid: every combination of the values that were given, as experiments. A parameter that makes
// no difference to a scheme or question does not multiply it and leaves its label empty.
#ifndef SIM_STUDY_PLACEMENT_GRID_H
#define SIM_STUDY_PLACEMENT_GRID_H

#include "sim/common/output/row.h"
#include "sim/common/workload/traces.h"
#include "sim/study/placement/options.h"

enum { EXPERIMENTS_MAX = 10000, LABEL_DIGITS = 12 };

struct experiment {
    const struct question *question;
    struct trial trial;
    const char *labels[LABELS]; // "" where one does not apply
    const char *caveat;         // as in struct row
    const char *means;          // likewise
    uint64_t bytes;             // a generous estimate of one repetition's memory; 0: it is small
};

struct grid {
    struct experiment *list;
    uint32_t count;
    struct workload **workloads; // made once, shared by the experiments
    uint32_t workload_count;
    struct traces traces; // of --trace, read once
    struct arena texts;
    struct latency_setup *latency;
    struct staleness_setup *staleness; // one for each set of legs
    struct buffer notes; // for whoever asked: what a trace is like, options without effect; lines
    struct buffer left_out; // the schemes and quorums that a sweep skips, and why; a line each
};

// The options must outlive the grid. ERR_INVALID when a combination is impossible; `why` then says
// which, and what is allowed (a sentence without a full stop).
typedef int grid_maker(struct grid *grid, const struct options *options, struct buffer *why);
grid_maker grid_make;
void grid_done(struct grid *grid);

// Adds the mean of a delay to the experiment's means, unless it is constant or already there.
void grid_add_mean(struct grid *grid, struct experiment *experiment, const char *text,
                   const struct delay *delay);

#endif
