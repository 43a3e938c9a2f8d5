// SPDX-License-Identifier: Apache-2.0
// A script is played: the cluster that it wants, what happens in it, and what clients and the
// series need to know of that. All of it does nothing without a script.
#ifndef SIM_CLUSTER_EXPERIMENT_ACTS_H
#define SIM_CLUSTER_EXPERIMENT_ACTS_H

#include "sim/cluster/experiment/play.h"
#include "sim/cluster/experiment/script.h"
#include "sim/cluster/experiment/series.h"

// Zones, and how far they are apart.
void acts_settings(struct play *play, struct sim_settings *out);

// `cluster init` by the founders; the other nodes run and belong to no cluster yet.
void acts_found(struct play *play);

// From now on things happen, and are counted in the series.
void acts_begin(struct play *play);
void acts_done(struct play *play);

// The request of a change of the cluster, and what became of it.
void acts_plan(const struct play *play, const struct ask *ask, struct request *out);
void acts_planned(struct play *play, const struct ask *ask, const struct reply *reply);

// What one node tells another, for the series.
void acts_message(struct play *play, uint32_t from, uint32_t to, const struct message *message);

#endif
