// SPDX-License-Identifier: Apache-2.0
// Paces the removal of expired keys, and reports when it falls behind.
#ifndef NODE_CORE_EXPIRY_SWEEPER_H
#define NODE_CORE_EXPIRY_SWEEPER_H

#include "node/core/runtime/machine.h"

// Starts a round of the sweep, unless one is running.
void sweeper_upkeep(struct node *node);

// Continues the round.
void sweeper_tick(struct node *node);
uint64_t sweeper_deadline(const struct node *node);

void sweeper_new(struct node *node);
void sweeper_done(struct node *node);

#endif
