// SPDX-License-Identifier: Apache-2.0
// A damaged record is replaced by what the other owners hold.
#ifndef NODE_CORE_CORRUPTION_REBUILD_H
#define NODE_CORE_CORRUPTION_REBUILD_H

#include "node/core/runtime/machine.h"

// Replaces the record of a key. An operation that still rebuilds it ends: the key may be written
// now, be damaged once more, and then be replaced by what others held before.
int rebuild_mend(struct node *node, const struct key *key, const struct object *object);
void rebuild_claims(struct node *node, uint32_t shard, struct clock *out); // joined to `out`
void rebuild_lost(struct node *node, const struct key *key);               // an alarm, rate-limited
// Whether a write that only a damaged record of ours can hold is lost with it: all members are
// there, have been for a while, and none who stands in for an owner of the shard has it.
bool rebuild_is_last(struct node *node, uint32_t shard);

// Whether a transfer or handoff of the shard waits for the corrupt keys of this complete replica.
bool rebuild_is_awaited(const struct node *node, uint32_t shard);

// Whether an owner that holds nothing of a damaged key, or an older write, can speak for the
// complete copies.
bool rebuild_counts(const struct node *node, uint32_t shard, uint64_t owner);

// Whether a fill has brought writes since then that our damaged records may have held: what others
// were asked before says nothing of these.
bool rebuild_claims_since(const struct node *node, uint32_t shard, uint64_t asked_us);
void rebuilds_claim_more(struct node *node, uint32_t shard); // after a page of a fill

// A write that this node still coordinates may yet reach another replica, and be acknowledged.
bool write_is_in_flight(struct node *node, const struct key *key);

#endif
