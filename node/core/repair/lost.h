// SPDX-License-Identifier: Apache-2.0
// Shards of which no member has a complete replica. The rest of the interface is in api.h.
#ifndef NODE_CORE_REPAIR_LOST_H
#define NODE_CORE_REPAIR_LOST_H

#include "node/core/runtime/machine.h"

// Finds lost shards, and continues the recovery of those whose loss was accepted.
void lost_turn(struct node *node);

#endif
