// SPDX-License-Identifier: Apache-2.0
// Which replicas answer fastest. Sets of replicas are bit masks over their ranks.
#ifndef NODE_CORE_QUORUM_NEAREST_H
#define NODE_CORE_QUORUM_NEAREST_H

#include "node/core/quorum/poll.h"

// Those of `ranks` that are about as fast as the fastest other node (data/speed.h), and this node
// itself; of these, only those in its region if there are any. Slower ones are measured again
// soon. `ids` is indexed by rank.
uint32_t nearest_of(const struct node *node, const uint64_t *ids, uint32_t ranks);

// The same for the nodes of a poll.
uint32_t nearest_in(const struct node *node, const struct poll *poll, uint32_t ranks);

// Which of `ranks`, the reachable owners in one remote region, relays a write to the others: the
// first, so that the writes of a shard arrive in order, but not one that seems to hang.
uint32_t relay_choose(const struct node *node, uint32_t shard, uint32_t ranks);

// The lowest of `ranks`, which is not empty.
static inline uint32_t ranks_first(uint32_t ranks)
{
    return (uint32_t)__builtin_ctz(ranks);
}

#endif
