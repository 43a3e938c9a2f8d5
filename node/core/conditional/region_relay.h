// SPDX-License-Identifier: Apache-2.0
// Lets a leader reach the owners of a client's region through that client's node.
#ifndef NODE_CORE_CONDITIONAL_REGION_RELAY_H
#define NODE_CORE_CONDITIONAL_REGION_RELAY_H

#include "node/core/conditional/batch.h"

enum {
    OWNER_DOWN_US = 2000000, // of silence
    OWNER_ANSWER_US = 200000 // that a healthy owner needs, beyond its round trip
};

// Whether the owner's port refuses this node, or the owner has not answered it for so long.
bool owner_is_lost(const struct node *node, const struct peer *owner, uint64_t for_us);

// ---- at the leader

// Whether the task came from another member that can relay.
bool region_relay_is_possible(const struct node *node, const struct task *task);

// Sends the batch's diff or commit to these ranks, through the task's node. Repeats are paced.
void region_relay_ask(struct node *node, struct task *task, uint32_t ranks);
void region_relay_answered(struct node *node, uint64_t from, const struct message *message);

// A relayed diff can show the deletes of a RENAME whose journal is newer than the direct diffs. If
// that doubt has lately stopped a program, a read round with relayed diffs asks a majority once
// more whether the leader lacks a write of the slot. Returns true while the batch must wait.
bool region_relay_recheck(struct node *node, struct batch *batch);

// Takes a valid direct diff. Returns whether it answers a recheck.
bool region_relay_rechecked(struct node *node, struct batch *batch, uint32_t rank,
                            struct slice answer);

// ---- at the client's node

void region_relay_asked(struct node *node, uint64_t from, const struct message *message);

#endif
