// SPDX-License-Identifier: Apache-2.0
// Adapts the number of requests in flight, and their deadlines, to the link from each source.
#ifndef NODE_CORE_REPAIR_WINDOW_H
#define NODE_CORE_REPAIR_WINDOW_H

#include "node/core/runtime/machine.h"

struct pull;

// How many more shards may be fetched from the source; negative after its window has shrunk.
int window_room(const struct node *node, uint64_t source);

void window_asked(const struct node *node, struct pull *pull);
void window_answered(struct node *node, const struct pull *pull, size_t bytes);

#endif
