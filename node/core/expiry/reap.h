// SPDX-License-Identifier: Apache-2.0
// Deletes the expired members of sets and hashes, and then their expiry registers.
#ifndef NODE_CORE_EXPIRY_REAP_H
#define NODE_CORE_EXPIRY_REAP_H

#include "node/core/runtime/machine.h"

// Tells the store in which shards this node can delete such records now.
void reap_upkeep(struct node *node);

// Starts on the records that the last store_sweep has left. Returns how many it has taken on.
uint32_t reap_start(struct node *node);

#endif
