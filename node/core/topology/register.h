// SPDX-License-Identifier: Apache-2.0
// Who decides the next record of the cluster: a majority of the members of the present one.
#ifndef NODE_CORE_TOPOLOGY_REGISTER_H
#define NODE_CORE_TOPOLOGY_REGISTER_H

#include "node/core/runtime/machine.h"

void register_load(struct node *node); // what this node has promised and accepted

// Our disk is not what it was: what it says of our promises is old.
void register_forget(struct node *node);

// Asks the others what they promised and accepted: afterwards it has a vote again.
void register_learn(struct node *node);

// The time that a round may need in a cluster of this size, doubled a limited number of times.
uint64_t register_backoff_us(const struct node *node, uint64_t doublings);

// Whether this node is proposing, or should leave another proposer time to finish.
bool register_is_busy(const struct node *node);

void register_asked(struct node *node, uint64_t from, const struct message *message); // as a voter
void register_upkeep(struct node *node);

#endif
