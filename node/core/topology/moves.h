// SPDX-License-Identifier: Apache-2.0
// What this node asks of the next record by itself, as the plan that was committed goes on.
#ifndef NODE_CORE_TOPOLOGY_MOVES_H
#define NODE_CORE_TOPOLOGY_MOVES_H

#include "node/core/runtime/machine.h"

void moves_upkeep(struct node *node);

void moves_recovered(struct node *node, uint64_t shard); // handles MESSAGE_RECOVERED

// How far our copy is that is to follow an owner: whether it could take the place now.
bool heir_is_ready(struct node *node, uint32_t shard);

#endif
