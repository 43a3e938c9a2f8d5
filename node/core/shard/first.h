// SPDX-License-Identifier: Apache-2.0
// The first owner: one coordinator for a key while nobody fails.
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

// The first owner among these ranks of the shard that is there and complete; 0: there is none.
uint64_t first_owner(const struct node *node, uint32_t shard, uint32_t ranks);

// There is one, and it is not this node.
bool first_owner_is_another(const struct node *node, uint32_t shard, uint32_t ranks);

// Whether this node is to lead the shard: the first owner that can.
bool leader_is_self(const struct node *node, uint32_t shard);

#endif
