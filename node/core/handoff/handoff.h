// SPDX-License-Identifier: Apache-2.0
// Hinted handoff: when a fallback node may erase its replica.
#ifndef NODE_CORE_HANDOFF_HANDOFF_H
#define NODE_CORE_HANDOFF_HANDOFF_H

#include "node/core/shard/repair_state.h"

// Advances a replica in the state REPLICA_FALLBACK, and may free it.
void handoff_turn(struct node *node, struct own_copy *replica);

#endif
