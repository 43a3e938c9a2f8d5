// SPDX-License-Identifier: Apache-2.0
// The rule that says which owner orders the requests of a shard.
#ifndef NODE_CORE_SHARD_FIRST_H
#define NODE_CORE_SHARD_FIRST_H

#include "node/core/runtime/machine.h"

// Whether the node's disk is stalled while the shard's healthy owners have a quorum. It then
// leaves the shard's requests to them.
bool owner_steps_aside(const struct node *node, uint32_t shard, uint64_t id);

static inline bool self_steps_aside(const struct node *node, uint32_t shard)
{
    return node->counts.disk_stalled && owner_steps_aside(node, shard, node->settings.self.id);
}

// The node's phase for this shard. One that steps aside is a last resort, as after a restart.
enum peer_phase owner_phase(const struct node *node, uint32_t shard, uint64_t id);

// The leader among these ranks of the shard: RANKS_ALL, or a region's at `local`. 0: there is none.
uint64_t leader_among(const struct node *node, uint32_t shard, uint32_t ranks);

// There is one, and it is not this node.
bool leader_is_another(const struct node *node, uint32_t shard, uint32_t ranks);

// Whether this node is the leader among all ranks, and can begin a term.
bool leader_is_self(const struct node *node, uint32_t shard);

#endif
