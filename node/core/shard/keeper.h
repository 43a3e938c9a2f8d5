// SPDX-License-Identifier: Apache-2.0
// Lets a driver choose one node for background work on a group of records, without any message.
// During a partition each side may choose a node, so the work must be safe to do twice.
#ifndef NODE_CORE_SHARD_KEEPER_H
#define NODE_CORE_SHARD_KEEPER_H

#include "base/slice.h"

struct node;

// Whether this node leads the shard of a group in a typed bucket, and stores records of the group.
bool node_keeps_group(struct node *node, struct slice bucket, struct slice group);

#endif
