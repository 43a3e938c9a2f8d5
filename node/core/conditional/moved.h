// SPDX-License-Identifier: Apache-2.0
// A leader whose replica moves to another node cannot begin the term that would settle its open
// writes. It sends a read of the latest to the new owners instead. Any leader that answers has a
// newer term, which has applied each open write or made it void for good (term.c). The write is
// therefore done exactly if the causal context of the answer contains its dot.
//
// A stopping leader does the same, because a new term of its own would preempt its successor.
#ifndef NODE_CORE_CONDITIONAL_MOVED_H
#define NODE_CORE_CONDITIONAL_MOVED_H

#include "node/core/conditional/batch.h"

// The owner that leads in place of this node, which stops, stalls or was its substitute; or 0.
uint64_t moved_successor(const struct node *node, uint32_t shard);

void moved_ask(struct node *node, struct batch *batch);

// The batch's term has ended, and owners may have accepted its proposal. Asks the present owners.
void moved_begin(struct node *node, struct batch *batch);

// Returns true once the outcome is known. The batch keeps its dot only if it was decided.
bool moved_answered(struct node *node, struct batch *batch, uint64_t from,
                    const struct message *message);

// Whether this node has yielded the shard, and its first owner has just returned. Forwarded
// requests then go there too. Otherwise the two could keep deposing each other.
bool moved_back(const struct node *node, uint32_t shard);
void moved_send_back(struct node *node, const struct origin *origin, enum method method);

// Whether this node has left the shard to a current owner, because its replica is behind.
bool moved_for_lag(const struct node *node, uint32_t shard);

// Another owner leads. Tasks restart there, except those whose writes may have been accepted.
void moved_hand_over(struct node *node, struct batch *batch);

#endif
