// SPDX-License-Identifier: Apache-2.0
// Which nodes own the only shard of a scenario, and which ones are its fallback nodes.
#ifndef SIM_SCENARIO_STORY_CAST_H
#define SIM_SCENARIO_STORY_CAST_H

#include "sim/scenario/story/stage.h"

// Whether this seed makes n1, n2, ... the owners and the others the fallback nodes, all in order.
bool cast_reads_well(const struct sim_settings *settings, uint32_t replicas);

// Reads regions=, copies= and wan= of the command `cluster`. The regions set the number of nodes.
void cast_regions(struct stage *stage, struct phrase *words, struct sim_settings *settings);

// Says who owns the only shard of a cluster with regions.
void cast_tell(struct stage *stage);

#endif
