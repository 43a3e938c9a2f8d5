// SPDX-License-Identifier: Apache-2.0
// Prunes the metadata of an owned or pending replica.
#ifndef NODE_CORE_PRUNE_PRUNE_H
#define NODE_CORE_PRUNE_PRUNE_H

#include "node/core/shard/repair_state.h"

// Returns true if it waits for reports: that no member holds hints, or that an actor has ended.
bool prune_turn(struct node *node, struct own_copy *own);

#endif
