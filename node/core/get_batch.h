// SPDX-License-Identifier: Apache-2.0
// Serves the pipelined gets of one connection in a single step.
#ifndef NODE_CORE_GET_BATCH_H
#define NODE_CORE_GET_BATCH_H

#include "node/core/runtime/machine.h"

// Handles EVENT_GETS, and stores the outcome in each get (node/data/quick_get.h).
void get_batch_step(struct node *node, const struct event *event);

#endif
