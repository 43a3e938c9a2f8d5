// SPDX-License-Identifier: Apache-2.0
// Writes that state a condition, and reads of the latest.
#ifndef NODE_CORE_CONDITIONAL_LEADER_H
#define NODE_CORE_CONDITIONAL_LEADER_H

#include "node/core/runtime/machine.h"

// At the end of each step: starts the batches whose turn has come or whose term has changed.
void leader_step(struct node *node);

// Takes the next group (its `low` hash) of the programs that have met a corrupt local record.
bool leader_take_corrupt(struct node *node, uint64_t *out_low);

#endif
