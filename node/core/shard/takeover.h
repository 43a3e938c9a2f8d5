// SPDX-License-Identifier: Apache-2.0
// When the copy of a new owner counts: of one who follows another owner, and of one whose disk was
// emptied.
#ifndef NODE_CORE_SHARD_TAKEOVER_H
#define NODE_CORE_SHARD_TAKEOVER_H

#include "node/core/shard/repair_state.h"

enum { TAKEOVER_NODES_MAX = 16 };

struct takeover {
    uint32_t shards; // complete, and waiting for the word of other nodes
    bool away;       // some of those cannot be reached: `nodes` are these alone
    uint32_t count;
    uint64_t nodes[TAKEOVER_NODES_MAX];
};

void takeover_load(struct node *node);

// Before the record is ours: the places that it gives us wait from now on. Durable at the position,
// if anything has to be.
int takeover_begin(struct node *node, const struct topology *topology, uint64_t *out_position);

// Our disk is a new one from now on: no copy counts before it has all words.
void takeover_again(struct node *node);
bool takeover_counts(const struct node *node);     // some copy does
bool takeover_is_durable(const struct node *node); // the list of those that do

// What somebody whose word we need had promised to leaders. False: the answer is not for us.
bool takeover_told(struct node *node, uint64_t from, const struct message *message);

void takeover_turn(struct node *node); // those that have all words answer reads from now on

// Whether this node has a complete replica, or reaches a member that has offered one.
bool takeover_reaches_complete(const struct node *node, uint32_t shard);

// Whether our acknowledgement of a write counts, as an owner's.
bool takeover_acknowledges(const struct node *node, uint32_t shard);

// 0 when our copy may answer reads; ERR_AGAIN: it will in a moment; ERR_NOT_SERVING.
int takeover_refusal(const struct node *node, uint32_t shard);

void takeover_look(struct node *node, struct takeover *out);
const char *takeover_names(struct node *node, const struct takeover *takeover); // in the arena

#endif
