// SPDX-License-Identifier: Apache-2.0
// In typed buckets a write covers all that its coordinator has seen, and most programs write
// without having read. So the writes of a key have one coordinator, as long as nobody fails: the
// writes of one client cover each other whatever nodes it asks, and skewed clocks decide nothing.
// Reads that ask one replica ask the same one. It is an order of preference, and no promise: during
// a partition each side has a first owner.
#include "node/core/shard/first.h"

#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/shard/copies.h"

static bool owner_is_there(const struct node *node, uint32_t shard, uint64_t id)
{
    if (peer_phase_of(node, id) != PEER_RUNNING)
        return false;
    if (id == node->settings.self.id)
        return node_holds(node, shard);
    return node_reachable(node, id) && !peer_is_avoided(node, id) &&
           owner_is_complete(node, shard, id);
}

uint64_t first_owner(const struct node *node, uint32_t shard, uint32_t ranks)
{
    uint64_t owners[REPLICAS_MAX];
    uint32_t count = owners_list(node, shard, owners);

    for (uint32_t rank = 0; rank < count; rank++) {
        if (ranks >> rank & 1 && !member_is_dead(node, owners[rank]) &&
            owner_is_there(node, shard, owners[rank]))
            return owners[rank];
    }
    return 0;
}

bool first_owner_is_another(const struct node *node, uint32_t shard, uint32_t ranks)
{
    uint64_t first = first_owner(node, shard, ranks);

    return first && first != node->settings.self.id;
}

// ---- who leads ----------------------------------------------------------------------------------

static bool may_lead(const struct node *node, uint32_t shard, uint64_t owner)
{
    return node_reachable(node, owner) && !member_is_dead(node, owner) &&
           !peer_is_avoided(node, owner) && peer_phase_of(node, owner) == PEER_RUNNING &&
           owner_serves(node, shard, owner);
}

bool leader_is_self(const struct node *node, uint32_t shard)
{
    uint64_t owners[REPLICAS_MAX];
    uint32_t count = owners_list(node, shard, owners);

    if (!node_serves(node, shard) || node->draining)
        return false;
    for (uint32_t i = 0; i < count && owners[i] != node->settings.self.id; i++) {
        if (may_lead(node, shard, owners[i]))
            return false;
    }
    return true;
}
