// SPDX-License-Identifier: Apache-2.0
// The puts whose outcome this node has reported as unknown.
#ifndef NODE_CORE_KV_ABANDONED_H
#define NODE_CORE_KV_ABANDONED_H

#include "node/core/kv/put_send.h"
#include "node/core/kv/relay.h"

// The client of an unconditional write is told that its outcome is unknown. The coordinator was
// this node, or another one that alone knows the dot.
void abandoned_add_own(struct node *node, const struct put *put);
void abandoned_add_forwarded(struct node *node, const struct forward *forward,
                             uint64_t coordinator);

// A client's request arrives. Sets origin->is_watched if it may concern an abandoned put.
void abandoned_watch(struct node *node, struct origin *origin, const struct request *request);

// Handles MESSAGE_RETRACTED.
void abandoned_named(struct node *node, uint64_t from, const struct message *message);

void abandoned_load(struct node *node);
void abandoned_upkeep(struct node *node);
void abandoned_done(struct node *node);

#endif
