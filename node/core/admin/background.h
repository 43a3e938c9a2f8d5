// SPDX-License-Identifier: Apache-2.0
// Tells the background passes whether the node is idle, and reports one that falls behind.
#ifndef NODE_CORE_ADMIN_BACKGROUND_H
#define NODE_CORE_ADMIN_BACKGROUND_H

#include "node/core/runtime/machine.h"

void background_upkeep(struct node *node);

#endif
