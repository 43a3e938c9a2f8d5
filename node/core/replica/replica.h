// SPDX-License-Identifier: Apache-2.0
// What a coordinating peer asks of this node, as an owner or as a guest.
#ifndef NODE_CORE_REPLICA_REPLICA_H
#define NODE_CORE_REPLICA_REPLICA_H

#include "node/core/runtime/machine.h"

void replica_read(struct node *node, uint64_t from, const struct message *message);

// Handles MESSAGE_APPLY and MESSAGE_APPLY_ALL, and returns the error of the answer.
int replica_apply(struct node *node, uint64_t from, const struct message *message);

#endif
