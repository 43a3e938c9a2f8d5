// SPDX-License-Identifier: Apache-2.0
// With more shards than slots, the keys of one hash tag lie in several shards. A commit that was
// open during that doubling stays with one of them, which decides it and applies all its records.
#ifndef NODE_CORE_CONDITIONAL_DIVIDED_H
#define NODE_CORE_CONDITIONAL_DIVIDED_H

#include "node/core/conditional/batch.h"

// Whether the batch must wait until the slot's other shards have applied or voided such commits.
// Otherwise it could read or overwrite a part of one. It begins their terms for that purpose.
bool divided_slot_bars(struct node *node, struct batch *batch);

// Handles MESSAGE_RECOVER, with which a node asks to separate the shard from its slot's others.
void divided_recover(struct node *node, uint64_t from, uint64_t own);

// Whether the batch's proposal has a record in another shard. The clock of the batch's shard then
// cannot show whether it was decided, so its programs must not run again.
bool divided_proposal(struct node *node, const struct batch *batch);

// Replicas take a message's shard from its key. If `name` is in a half whose replicas have moved
// apart from the batch's, this replaces it by a name in the batch's shard, and returns true. Those
// owners then store the other half's records as fallback nodes, and hand them off.
bool divided_readdress(struct node *node, const struct batch *batch, struct slice *name);

#endif
