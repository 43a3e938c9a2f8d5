// SPDX-License-Identifier: Apache-2.0
// In typed buckets a write covers all that its coordinator has seen, and most programs write
// without having read. So the writes of a key have one coordinator, as long as nobody fails: the
// writes of one client cover each other whatever nodes it asks, and skewed clocks decide nothing.
// Reads that ask one replica ask the same one. It is an order of preference, and no promise: during
// a partition each side has a first owner.
#include "node/core/shard/first.h"

#include "node/core/runtime/disk_watch.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/shard/copies.h"

bool owner_steps_aside(const struct node *node, uint32_t shard, uint64_t id)
{
    uint64_t owners[REPLICAS_MAX];
    uint32_t count, healthy = 0;

    if (!disk_is_stalled(node, id))
        return false;
    count = owners_list(node, shard, owners);
    for (uint32_t rank = 0; rank < count; rank++) {
        uint64_t other = owners[rank];

        healthy += node_reachable(node, other) && !member_is_dead(node, other) &&
                   !disk_is_stalled(node, other) &&
                   (other == node->settings.self.id ? node_serves(node, shard)
                                                    : owner_serves(node, shard, other));
    }
    return healthy > count / 2;
}

enum peer_phase owner_phase(const struct node *node, uint32_t shard, uint64_t id)
{
    enum peer_phase phase = peer_phase_of(node, id);

    return phase == PEER_RUNNING && owner_steps_aside(node, shard, id) ? PEER_RESTARTING : phase;
}

static bool owner_is_there(const struct node *node, uint32_t shard, uint64_t id)
{
    if (owner_phase(node, shard, id) != PEER_RUNNING)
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
           !peer_is_avoided(node, owner) && owner_phase(node, shard, owner) == PEER_RUNNING &&
           owner_serves(node, shard, owner);
}

bool leader_is_self(const struct node *node, uint32_t shard)
{
    uint64_t owners[REPLICAS_MAX];
    uint32_t count = owners_list(node, shard, owners);

    if (!node_serves(node, shard) ||
        owner_phase(node, shard, node->settings.self.id) != PEER_RUNNING)
        return false;
    for (uint32_t i = 0; i < count && owners[i] != node->settings.self.id; i++) {
        if (may_lead(node, shard, owners[i]))
            return false;
    }
    return true;
}
