// SPDX-License-Identifier: Apache-2.0
// The puts whose outcome this node has reported as unknown.
#ifndef NODE_CORE_ABANDONED_ABANDONED_H
#define NODE_CORE_ABANDONED_ABANDONED_H

#include "node/core/relay/relay.h"
#include "node/core/write/put_op.h"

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
void abandoned_new(struct node *node);
void abandoned_done(struct node *node);

// Whether this operation is the background read for an abandoned put. No request waits for it.
bool abandoned_is_read_by(const struct node *node, uint64_t op);

// Whether a crash would lose what a later write has done to an abandoned put of this key.
bool abandoned_awaits_disk(const struct node *node, uint64_t group);

#endif
