// SPDX-License-Identifier: Apache-2.0
// Replicas are asked what they hold, ours without a message.
#ifndef NODE_CORE_KV_ASK_H
#define NODE_CORE_KV_ASK_H

#include "node/core/quorum/poll.h"

void ask(struct node *node, struct poll *poll, uint32_t rank);

// The rank to read from: one of the fastest of `ranks`, which is not empty. `owners` is indexed by
// rank.
uint32_t ask_choose(struct node *node, const uint64_t *owners, uint32_t ranks);

// The rank to ask next: our own, then the fastest owners, then fallback nodes. -1: none is left.
int ask_next(struct node *node, const struct poll *poll);

// As many as the quorum needs. Owners first; others only when no owner is left that has not failed.
void ask_enough(struct node *node, struct poll *poll);

enum message_kind answer_kind(const struct poll *poll); // what it is answered by
void answer_came(struct node *node, struct poll *poll, uint32_t rank);

// Its place is changing hands: others are asked in the meantime, and it again after that.
void answer_later(struct node *node, struct poll *poll, struct answer *answer, int err);

// True if this is a partial page of an ordered read. It is kept, and the replica is asked again.
bool answer_is_partial(struct node *node, struct poll *poll, struct answer *answer,
                       struct slice page);

#endif
