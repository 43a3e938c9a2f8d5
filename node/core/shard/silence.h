// SPDX-License-Identifier: Apache-2.0
// Probes that tell a silent owner from a busy one.
#ifndef NODE_CORE_SHARD_SILENCE_H
#define NODE_CORE_SHARD_SILENCE_H

#include "node/core/runtime/machine.h"

enum {
    FORWARD_SILENT_US = 500000, // an owner that is silent for this long is passed over
    FORWARD_LOOK_US = 50000     // how often a waiting request checks on its coordinator
};

enum { COORDINATOR_LATE_US = 90000 }; // overdue by this much, it has missed its first probe

// Makes a quiet coordinator say something, so that a busy one differs from a silent one.
void coordinator_probe(struct node *node, uint64_t id);

// A message of this kind has arrived from the peer, which may then owe no answer any more.
// Returns whether the peer was stuck until now.
bool coordinator_heard(struct node *node, uint64_t id, enum message_kind kind);

// Counts for how long each peer has left a probe unanswered; see node_is_cut_off.
void silence_upkeep(struct node *node);

#endif
