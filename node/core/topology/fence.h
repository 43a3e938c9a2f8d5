// SPDX-License-Identifier: Apache-2.0
// A disk is written off once its member has been removed a second time, or another disk has
// completely replaced it. Its data is then neither current nor safe to erase: the cluster has
// adopted the dots of its unique writes, so nothing tells them from overwritten versions. The node
// therefore stops, and keeps its files (node_written_off in node.h).
#ifndef NODE_CORE_TOPOLOGY_FENCE_H
#define NODE_CORE_TOPOLOGY_FENCE_H

#include "node/core/runtime/machine.h"

// Call it at the start, after the topology is loaded.
void fence_load(struct node *node);

// Returns true, and stops the node for good, if this newer topology writes its disk off.
bool fence_stops(struct node *node, const struct topology *next);

// Whether the disk has a write, a complete replica or copied keys.
bool disk_has_data(const struct node *node);

#endif
