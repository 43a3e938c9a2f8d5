// SPDX-License-Identifier: Apache-2.0
// The puts whose outcome this node has reported as unknown.
#ifndef NODE_CORE_KV_ABANDONED_H
#define NODE_CORE_KV_ABANDONED_H

#include "node/core/quorum/poll.h"

// The client of an unconditional write is told that its outcome is unknown. If only the coordinator
// knows the dot, `dot` has just the actor of its process, and the write's value is needed.
void abandoned_add(struct node *node, const struct poll *poll, uint64_t coordinator, struct dot dot,
                   struct slice value);

// A client's request arrives. Sets origin->is_watched if it may concern an abandoned put.
void abandoned_watch(struct node *node, struct origin *origin, const struct request *request);

// Handles MESSAGE_RETRACTED.
void abandoned_named(struct node *node, uint64_t from, const struct message *message);

void abandoned_load(struct node *node);
void abandoned_upkeep(struct node *node);
void abandoned_done(struct node *node);

#endif
