// SPDX-License-Identifier: Apache-2.0
// Finds the writes of a corrupt replica that no other member has.
#ifndef NODE_CORE_REPAIR_INQUIRY_H
#define NODE_CORE_REPAIR_INQUIRY_H

#include "node/core/runtime/machine.h"

// Adds the dots that a recent inquiry found only on this node. Without such a result, it starts an
// inquiry if all members are reachable, and returns false.
bool inquiry_join(struct node *node, uint32_t shard, struct clock *out);

// For NAME and NAMED messages with an operation ID.
void inquiry_asked(struct node *node, uint64_t from, const struct message *message);
void inquiry_answered(struct node *node, uint64_t from, const struct message *message);

void inquiry_free(struct node *node, uint32_t shard);

#endif
