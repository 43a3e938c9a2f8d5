// SPDX-License-Identifier: Apache-2.0
// Remembers the members that have left without losing a write.
#ifndef NODE_CORE_TOPOLOGY_LEFT_H
#define NODE_CORE_TOPOLOGY_LEFT_H

#include "node/core/runtime/machine.h"

// This topology is about to replace the node's.
void left_note(struct node *node, const struct topology *next);

#endif
