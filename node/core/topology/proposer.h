// SPDX-License-Identifier: Apache-2.0
// Collects the steps for which members are ready, and proposes them as one topology.
#ifndef NODE_CORE_TOPOLOGY_PROPOSER_H
#define NODE_CORE_TOPOLOGY_PROPOSER_H

#include "node/core/runtime/machine.h"

// What a member is ready for, and the step's argument. The numbers are part of the peer protocol.
enum ready_kind {
    READY_DISK,   // its new disk is complete: the disk's id
    READY_SWITCH, // its pending replica can become the owner: the place
    READY_SETTLE, // it has reached all handoff watermarks: the place
    READY_ROW,    // its part in a new replication factor is done: the shard
    READY_RESIZE, // all shards are ready for that factor: 0
    READY_LEAVE,  // it holds nothing and can be removed: 0
    READY_DROP,   // an accepted loss has written off a removed member: that member's index
    READY_ERA     // an accepted loss needs a clock compaction: 0
};

void ready_add(struct buffer *steps, enum ready_kind kind, uint64_t argument);

// Reports this node's steps, which may be none. Call it at each upkeep, because reports expire.
void proposer_report(struct node *node, struct slice steps);

void proposer_reported(struct node *node, uint64_t from, const struct message *message);
void proposer_upkeep(struct node *node);

// Whether this node may start a round of Paxos by itself. If so, the next one has to wait.
bool proposer_take_turn(struct node *node);

void proposer_done(struct node *node);

#endif
