// SPDX-License-Identifier: Apache-2.0
// Drives anti-entropy, hinted handoff, recovery from corruption and pruning.
#ifndef NODE_CORE_CONVERGENCE_H
#define NODE_CORE_CONVERGENCE_H

#include "node/core/runtime/machine.h"

void convergence_new(struct node *node);
void convergence_done(struct node *node); // after shards_done
void convergence_tick(struct node *node); // cheap before the deadline
uint64_t convergence_deadline(const struct node *node);

#endif
