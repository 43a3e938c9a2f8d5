// SPDX-License-Identifier: Apache-2.0
#include "node/core/topology/fence.h"

#include "node/core/runtime/owners.h"
#include "node/core/shard/copies.h"
#include "node/core/topology/api.h"
#include "node/core/topology/proposer.h"
#include "node/core/topology/state.h"
#include "node/data/planner/next.h"

static const char fence_meta[] = "fence";       // u8 enum fence; empty: the disk is not written off
static const char given_up_meta[] = "given-up"; // see struct cluster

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

// A restored image gets a new ID, but all images of one store share its lineage (past.c).
static bool is_replaced(const struct node *node, uint64_t named)
{
    return named != node->topology->members[node->self].disk &&
           named != node->cluster->first_disk &&
           (named ^ store_id(node->store)) & DISK_LINEAGE_BITS && was_in_use(node);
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
    (void)store_meta_get(node->store, given_up_meta, &node->cluster->given_up);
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

int fence_give_up(struct node *node, bool folds)
{
    struct buffer *ids = &node->cluster->given_up;
    size_t earlier = ids->size;
    uint64_t position;
    int err;

    for (uint32_t i = 0; i < members_count(node); i++) {
        if (node->topology->members[i].role == ROLE_DEAD)
            buffer_add_u64(ids, member_at(node, i));
    }
    if (folds)
        buffer_add_u64(ids, 0);
    node->cluster->given_up_era = 0;
    if ((err = store_meta_put(node->store, given_up_meta, buffer_slice(ids), &position)))
        ids->size = earlier;
    return err;
}

// Returns false once the member is off the list.
static bool drop_add(const struct node *node, uint64_t id, struct buffer *steps)
{
    int member = topology_member(node->topology, id);
    struct topology *next;

    if (member < 0 || node->topology->members[member].role != ROLE_DEAD)
        return false;
    next = topology_next(node->topology);
    if (next_remove(next, (uint16_t)member))
        ready_add(steps, READY_DROP, (uint64_t)member);
    topology_free(next);
    return true;
}

// The era must begin after the recovery, whose first write it has to compact. A new disk is named
// only after that. Returns false once the era has begun.
static bool era_add(struct node *node, struct buffer *steps)
{
    uint32_t *era = &node->cluster->given_up_era;
    struct topology *next;
    bool is_due;

    if (!*era && (disk_is_new(node) || node->topology->fold != node->topology->era))
        return true;
    if (!*era)
        *era = node->topology->era + 1;
    next = topology_next(node->topology);
    is_due = node->topology->era < *era && next_era(next);
    if (is_due)
        ready_add(steps, READY_ERA, 0);
    topology_free(next);
    return is_due;
}

void fence_steps_add(struct node *node, struct buffer *steps)
{
    struct buffer *ids = &node->cluster->given_up;
    bool is_listed = false, folds = false;
    uint64_t position;

    if (!ids->size || node->topology->handover_count)
        return;
    for (struct reader reader = reader_of(buffer_slice(ids)); reader_left(&reader);) {
        uint64_t id = reader_u64(&reader);

        folds |= !id;
        is_listed |= drop_add(node, id, steps);
    }
    if (!is_listed && !(folds && era_add(node, steps)) &&
        !store_meta_put(node->store, given_up_meta, (struct slice){0}, &position))
        ids->size = 0;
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
