// SPDX-License-Identifier: Apache-2.0
#include "node/core/topology/fence.h"

#include "node/core/runtime/owners.h"
#include "node/core/shard/copies.h"
#include "node/core/topology/state.h"

static const char fence_meta[] = "fence"; // u8 enum fence; empty: the disk is not written off

bool disk_has_data(const struct node *node)
{
    for (uint32_t shard = 0; shard < store_shards(node->store); shard++) {
        if (store_clock(node->store, shard)->count || replica_born(node, shard) ||
            replica_is_part(node, shard))
            return true;
    }
    return false;
}

// A replacement that has just started can learn of an earlier one, which has failed since.
static bool was_in_use(const struct node *node)
{
    bool is_used = !disk_is_new(node) || node->cluster->past.set_back;

    for (uint32_t shard = 0; shard < store_shards(node->store); shard++)
        is_used |= replica_born(node, shard);
    return is_used;
}

// Gossip admits a replacement beside a running node only after that one has been dead for 30 s. A
// disk that this process has created more recently can therefore hear only of its predecessor.
static bool is_too_young(const struct node *node)
{
    enum { RECLAIM_US = 30000000 };

    return store_id(node->store) == store_life(node->store) && disk_is_new(node) &&
           node->now_us < node->started_us + RECLAIM_US;
}

// A restored image gets a new ID, but all images of one store share its lineage (past.c).
static bool is_replaced(const struct node *node, uint64_t named)
{
    return named != node->topology->members[node->self].disk &&
           named != node->cluster->first_disk &&
           (named ^ store_id(node->store)) & DISK_LINEAGE_BITS && was_in_use(node) &&
           !is_too_young(node);
}

// On a full disk the marker is missing, and the next contact with a member stops the node again.
static void fence_set(struct node *node, enum fence fence)
{
    uint8_t byte = (uint8_t)fence;
    uint64_t position;

    node->fence = fence;
    (void)store_meta_put(node->store, fence_meta, slice_of(&byte, fence != FENCE_NONE), &position);
}

void fence_load(struct node *node)
{
    struct buffer marker = {0};

    node->cluster->first_disk = disk_id(node);
    (void)store_meta_get(node->store, fence_meta, &marker);
    if (marker.size)
        node->fence = marker.data[0] == FENCE_REPLACED ? FENCE_REPLACED : FENCE_REMOVED;
    else if (node->topology && node->self < 0 && disk_has_data(node))
        node->fence = FENCE_REMOVED;
    buffer_done(&marker);
    if (node->fence == FENCE_REPLACED && node->settings.readmits)
        fence_set(node, FENCE_NONE);
    if (node->settings.salvages)
        node->fence = FENCE_NONE;
}

bool fence_stops(struct node *node, const struct topology *next)
{
    int self = topology_member(next, node->settings.self.id);

    if (!node->topology || node->self < 0 || !disk_has_data(node))
        return false;
    if (self < 0)
        fence_set(node, FENCE_REMOVED);
    else if (!node->settings.readmits && is_replaced(node, next->members[self].disk))
        fence_set(node, FENCE_REPLACED);
    else if (node->examined_epoch < next->epoch)
        node->examined_epoch = next->epoch;
    return node->fence != FENCE_NONE;
}

const char *node_written_off(const struct node *node)
{
#define KEPT                                                                                       \
    "Its data is kept, and may include writes that the cluster lacks: to dump them, start the "    \
    "node with --salvage. To reuse this machine, start it once with --rebuild"

    if (node->fence == FENCE_REMOVED)
        return "this disk was written off, because its member is no longer in the cluster. " KEPT
               ", and stage its join";
    if (node->fence == FENCE_REPLACED)
        return "this disk was written off, because another disk has replaced it. " KEPT
               ". If the replacement is lost too, --readmit makes this disk serve again";
    return NULL;
}
