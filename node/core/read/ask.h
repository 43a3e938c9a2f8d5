// SPDX-License-Identifier: Apache-2.0
// Replicas are asked what they hold, ours without a message.
#ifndef NODE_CORE_READ_ASK_H
#define NODE_CORE_READ_ASK_H

#include "node/core/read/get_op.h"

void ask(struct node *node, struct get *get, uint32_t rank);

// The rank to read from: one of the fastest of `ranks`, which is not empty. `owners` is indexed by
// rank.
uint32_t ask_choose(struct node *node, const uint64_t *owners, uint32_t ranks);

// The rank to ask next: our own, then the fastest owners, then fallback nodes. -1: none is left.
int ask_next(struct node *node, const struct poll *poll);

// As many as the quorum needs. Owners first; others only when no owner is left that has not failed.
void ask_enough(struct node *node, struct get *get);

// Asks again each replica that was busy. Returns whether there was one.
bool ask_busy(struct node *node, struct get *get);

// Records a peer's answer or refusal. Returns false if the message was not expected, or if the read
// has ended with an error because there is no memory for it.
bool answer_receive(struct node *node, struct get *get, uint64_t from,
                    const struct message *message);

// Records that an owner was asked before the read began, and its answer unless that is empty.
void answer_adopt(struct node *node, struct poll *poll, uint64_t owner, uint64_t asked_us,
                  struct slice object);

void answer_came(struct node *node, struct poll *poll, uint32_t rank); // it now counts
uint32_t answers_outstanding(const struct poll *poll);

// What later subsystems add to every get.
struct read_hooks {
    // Whether a read that has its quorum must still wait for the local replica, because it has to
    // see writes that only this node is sure to have.
    bool (*awaits_local)(struct node *node, const struct poll *poll);
    // Replies in place of a get for which get_doubts_type holds.
    void (*recheck)(struct node *node, const struct poll *poll);
};

void reads_new(struct node *node, struct read_hooks hooks);
void reads_done(struct node *node);

#endif
