// SPDX-License-Identifier: Apache-2.0
// What this node promises to the leaders of shards, and what it accepts from them.
#ifndef NODE_CORE_CONDITIONAL_ACCEPTOR_H
#define NODE_CORE_CONDITIONAL_ACCEPTOR_H

#include "node/core/runtime/machine.h"

void acceptor_asked(struct node *node, uint64_t from, const struct message *message);

// Whether each proposal can be applied: it names its key, and its context covers its dots. The
// leader asserts this, the acceptor checks it, and so does the leader that recovers the proposal.
bool proposals_are_valid(struct node *node, const struct acceptor *proposals);

// Owners have changed: what nobody can need any more goes.
void acceptors_follow(struct node *node);

#endif
