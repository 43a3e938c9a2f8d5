// SPDX-License-Identifier: Apache-2.0
// Deletes the expired members of sets and hashes, and then their expiry registers.
#ifndef NODE_CORE_KV_REAP_H
#define NODE_CORE_KV_REAP_H

#include "node/core/quorum/poll.h"

// Tells the store in which shards this node can delete such records now.
void reap_upkeep(struct node *node);

// Starts on the records that the last store_sweep has left. Returns how many it has taken on.
uint32_t reap_start(struct node *node);

// Merges the pages of a group. Members that had expired well before the read have no versions in
// the result. Returns false if nothing may be deleted because of this read.
bool reap_merge(struct node *node, const struct poll *poll, struct reply *out);

// Deletes such a member. Errors are those of store_apply.
int reap_member(struct node *node, const struct scan_item *item);

#endif
