// SPDX-License-Identifier: Apache-2.0
// The node as an owner that a feed reads from.
#ifndef NODE_CORE_FEED_SOURCE_H
#define NODE_CORE_FEED_SOURCE_H

#include "node/core/runtime/machine.h"

// Answers MESSAGE_FEED once everything that the answer shows is synced to disk.
void source_asked(struct node *node, uint64_t from, const struct message *message);

#endif
