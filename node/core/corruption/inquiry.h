// SPDX-License-Identifier: Apache-2.0
// Finds the writes and keys of a corrupt replica that no other member has.
#ifndef NODE_CORE_CORRUPTION_INQUIRY_H
#define NODE_CORE_CORRUPTION_INQUIRY_H

#include "node/core/runtime/machine.h"

struct damaged;

// Adds the dots that a recent inquiry found only on this node. Without such a result, it starts an
// inquiry if all members are reachable, and returns false.
bool inquiry_join(struct node *node, uint32_t shard, struct clock *out);

// The dots for which a recent inquiry has looked, or NULL. It starts one like inquiry_join.
const struct clock *inquiry_scope(struct node *node, uint32_t shard);

// Whether the last inquiry found any dots of the shard on this member.
bool inquiry_found_on(const struct node *node, uint32_t shard, uint32_t member);

// For NAME and NAMED messages with an operation ID.
void inquiry_asked(struct node *node, uint64_t from, const struct message *message);
void inquiry_answered(struct node *node, uint64_t from, const struct message *message);

void inquiry_free(struct node *node, uint32_t shard);

// Asks all members for the key, unless one of them cannot answer.
void search_begin(struct node *node, struct damaged *damaged);

// Counts a member that has nothing readable of the key. Returns true when the search has ended.
bool search_missed(struct node *node, struct damaged *damaged, uint64_t from);

#endif
