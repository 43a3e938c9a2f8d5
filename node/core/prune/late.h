// SPDX-License-Identifier: Apache-2.0
// Reconciles the sweep of a Redis string with writes that arrive after it.
#ifndef NODE_CORE_PRUNE_LATE_H
#define NODE_CORE_PRUNE_LATE_H

#include "node/core/runtime/machine.h"

// Call it before applying another node's delta. If the delta may have missed a sweep of its record,
// this replicates the merged record with a new dot. It leaves out a delta that `is_part` of a
// commit, which must be applied as a whole. After an error of store_apply, do not apply the delta.
int late_admit(struct node *node, const struct key *key, const struct delta *delta, bool is_part);

// Removes the versions of a counter that have expired by wall_ms, with a dot if another owner may
// reach another result. Errors are those of store_read and store_apply.
int late_sweep(struct node *node, const struct key *key, uint64_t wall_ms);

#endif
