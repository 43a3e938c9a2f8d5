// SPDX-License-Identifier: Apache-2.0
// A node loses its disk: how long its replacement needs, and what clients see meanwhile.
#ifndef SIM_CLUSTER_EXPERIMENT_RECOVERY_H
#define SIM_CLUSTER_EXPERIMENT_RECOVERY_H

#include "sim/cluster/experiment/play.h"
#include "sim/cluster/experiment/timeline.h"

// Stops the node and empties its disk. Its recovery is recorded in the series.
void recovery_begin(struct play *play, uint32_t node);

// These describe each recovery: in the answer's notes, and as objects of an open JSON array.
void recoveries_note(const struct variant *variant, struct answer *answer);
void recoveries_json(const struct variant *variant, struct buffer *out);

#endif
