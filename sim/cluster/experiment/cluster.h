// SPDX-License-Identifier: Apache-2.0
// `quorate-sim cluster`: whole clusters in virtual time, the node's own code under a workload, a
// placement and a model of delays.
#ifndef SIM_CLUSTER_EXPERIMENT_CLUSTER_H
#define SIM_CLUSTER_EXPERIMENT_CLUSTER_H

#include "sim/cluster/experiment/setup.h"
#include "sim/study/placement/grid.h"

int cluster_main(int argc, char **argv);

// The question, asked of trials with a cluster setup. Findings:
//
// - "operations": "throughput" (a second, answered well while measuring), "asked" (a second),
//   "played" (all of all phases).
// - "reads", "writes": "mean", "p50", "p95", "p99", "p99.9" (ms, of those begun while measuring and
//   answered well), "available" (the share answered well).
// - "reads": "stale" (share of the answered ones), "behind" (versions, mean over the stale ones),
//   "stale-versions" at k (curve: the share behind by k or more), "hedges" and "repairs" (a read).
// - "p-consistent" at t (curve, ms; probes).
// - "coordinated", "replicated", "messages": "peak/average", "min/average", "cv" over the nodes,
//   and "share" at rank (curve: the nodes' shares over the average, the fullest first).
//   "messages": "busiest" (share of the time that the busiest node is at work).
// - each kind of traffic, and "all": "messages/operation", "bytes/operation" (bytes).
// - "answered" at s (curve, with events only): the share of what ended in the twentieth of the time
//   that begins then.
// - "interval" at s (curves, with --every): "succeeded", "read-p99", "write-p99", "stale-reads".
extern const struct question question_cluster;

// Its options are the first member of a struct cluster_options.
grid_maker cluster_grid_make;

// What the model assumes or leaves out, as sentences for answer_note.
const char *cluster_caveats(const struct cluster_setup *setup, struct arena *arena);

// Runs a script on one thread, and writes what --format json prints into the empty buffer.
// If the script is invalid, returns false and gives the reason instead.
bool cluster_script_json(const char *text, struct buffer *out);

#endif
