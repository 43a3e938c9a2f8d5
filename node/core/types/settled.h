// SPDX-License-Identifier: Apache-2.0
// Whether all owners of a shard know all that earlier lives of this node have written in it, and
// nothing of those is under way any more.
#ifndef NODE_CORE_TYPES_SETTLED_H
#define NODE_CORE_TYPES_SETTLED_H

#include "node/core/runtime/machine.h"

// Somebody wants to know: from now on it is looked at, until it is so.
void lives_settle(struct node *node, uint32_t shard);

#endif
