// SPDX-License-Identifier: Apache-2.0
// Keeps the plain commands of a client's region away from the keys of its program.
#ifndef NODE_CORE_ROUTE_REGION_LOCK_H
#define NODE_CORE_ROUTE_REGION_LOCK_H

#include "node/core/runtime/machine.h"

// For a program of this node's client. Returns true if it may go to the leader now. Otherwise it
// starts again when its region's locks have been acquired or refused.
bool region_lock_admit(struct node *node, const struct origin *origin,
                       const struct request *request, uint32_t shard);

void region_lock_client_gone(struct node *node, uint64_t ticket);

#endif
