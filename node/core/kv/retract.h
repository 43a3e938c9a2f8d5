// SPDX-License-Identifier: Apache-2.0
// Removes an abandoned put that its client's later delete could not see.
#ifndef NODE_CORE_KV_RETRACT_H
#define NODE_CORE_KV_RETRACT_H

#include "node/core/quorum/poll.h"

// This node, as the coordinator, has made the put of this operation.
void retract_note_made(struct node *node, const struct op *op, struct dot dot);

// The client of this operation, an unconditional put, is told that its outcome is unknown.
void retract_note_abandoned(struct node *node, const struct poll *poll, uint64_t coordinator);

// This operation, a delete without a causal context or a condition, has succeeded.
void retract_note_deleted(struct node *node, const struct poll *poll);

// MESSAGE_RETRACT or MESSAGE_RETRACTED.
void retract_message(struct node *node, uint64_t from, const struct message *message);

void retract_upkeep(struct node *node);
void retract_done(struct node *node);

#endif
