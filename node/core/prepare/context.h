// SPDX-License-Identifier: Apache-2.0
// Bounds the causal context that a successful put or delete returns.
#ifndef NODE_CORE_PREPARE_CONTEXT_H
#define NODE_CORE_PREPARE_CONTEXT_H

#include "node/core/prepare/write.h"
#include "node/core/quorum/poll.h"

// Whether the write, whose delta has been made, extends a client's context beyond the bound.
bool context_is_long(const struct node *node, const struct write *write);

// Returns a token with a part of the given one's dots, in the node's arena.
struct slice context_shorten(struct node *node, const struct poll *poll, struct slice token);

#endif
