// SPDX-License-Identifier: Apache-2.0
// A replica that has missed a renewal sees a counter expire, and its next increment starts a new
// one. If that write replaced the expired sums, it would delete them where they were renewed. It
// therefore keeps them, and they count again if a renewal arrives. Otherwise they are swept.
//
// Only the oldest sums are kept, because the other side of a partition knows no later ones.
#include "node/core/types/api.h"

#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/data/expiry/renewal.h"
#include "node/data/region.h"

// Just after the deadline, a node whose time lags would add the kept sums to the new counter.
enum { LAG_MS = 500 };

// The earliest deadline in a counter that has no text; otherwise UINT64_MAX.
static uint64_t sums_deadline(const struct object *object)
{
    uint64_t first_ms = UINT64_MAX;

    for (uint32_t i = 0; i < object->count; i++) {
        const struct version *version = &object->versions[i];
        uint64_t deadline_ms = version_deadline(object, version);

        if (typed_is_text(version->value))
            return UINT64_MAX;
        if (!version_is_renewal(version) && deadline_ms && deadline_ms < first_ms)
            first_ms = deadline_ms;
    }
    return first_ms;
}

// Adds the stored versions that have this deadline, unless that would change what readers see.
static void delta_keep(struct arena *arena, struct delta *delta, const struct object *stored,
                       uint64_t deadline_ms)
{
    const struct object live = {.versions = delta->versions, .count = delta->count};
    struct version *versions = arena_alloc(arena, stored->count * sizeof *versions);
    struct merge_side expired = {.versions = versions};
    struct object both;

    for (uint32_t i = 0; i < stored->count; i++) {
        if (version_deadline(stored, &stored->versions[i]) == deadline_ms &&
            clock_contains(&delta->context, stored->versions[i].dot))
            versions[expired.count++] = stored->versions[i];
    }
    object_merge(arena, &expired,
                 &(struct merge_side){.versions = live.versions, .count = live.count}, &both);
    for (uint32_t i = 0; i < expired.count; i++) {
        if (version_deadline(&both, &versions[i]) != deadline_ms)
            return;
    }
    for (uint32_t i = 0; i < live.count; i++) {
        if (version_deadline(&both, &live.versions[i]) !=
            version_deadline(&live, &live.versions[i]))
            return;
    }
    delta->versions = both.versions;
    delta->count = both.count;
}

// A region acknowledges writes before it notices that it is cut off.
static bool may_lack_renewal(const struct node *node, uint32_t shard, uint64_t deadline_ms)
{
    uint64_t owners[REPLICAS_MAX];
    uint32_t unreachable = 0;

    if (cluster_has_regions(node) && node->expiry_ms - deadline_ms >= LAG_MS)
        return true;
    for (uint32_t rank = owners_list(node, shard, owners); rank-- > 0;)
        unreachable |= (uint32_t)!node_reachable(node, owners[rank]) << rank;
    return ranks_have_region_majority(node->topology, shard, unreachable);
}

void lapsed_keep(struct node *node, const struct key *key, const struct object *stored,
                 struct delta *delta)
{
    uint64_t deadline_ms = sums_deadline(stored);

    if (deadline_ms <= node->expiry_ms && bucket_class_of(key->bucket)->has_kinds &&
        may_lack_renewal(node, key->shard, deadline_ms))
        delta_keep(&node->arena, delta, stored, deadline_ms);
}
