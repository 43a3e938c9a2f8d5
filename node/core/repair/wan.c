// SPDX-License-Identifier: Apache-2.0
// Writes that a region has missed should cross the WAN once. The region's first live owner of a
// shard fetches them, and the other replicas in the region then fetch them from that owner.
//
// The owners need not agree about which of them is first. If two fetch, bandwidth is wasted. If
// none does, each fetches for itself after STALLED_US without progress.
#include "node/core/repair/wan.h"

#include "node/core/repair/state.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/takeover.h"

enum {
    STALLED_US = 10000000,
    SLOT_BYTES_PER_S = 4 * PAGE_BYTES // so the pages in flight take a quarter of a second at most
};

static bool lacks_for(const struct node *node, const struct peer_copy *other, uint64_t us)
{
    return node->now_us - other->we_lack_us >= us;
}

// An offer can overtake a write, which may come from a third region and takes the detour over a
// relay.
static bool is_overdue(const struct node *node, const struct peer_copy *other)
{
    return lacks_for(node, other, OFFER_US + peer_distance_us(node, other->node));
}

static bool is_first_in_region(const struct node *node, const struct own_copy *own)
{
    int own_rank = owner_rank(node, own->shard, node->settings.self.id);

    for (uint32_t i = 0; i < own->other_count; i++) {
        const struct peer_copy *other = own->others[i];
        int rank = owner_rank(node, own->shard, other->node);

        if (rank >= 0 && (own_rank < 0 || rank < own_rank) && other->offer.flags & OFFER_SERVES &&
            node_reachable(node, other->node) && !member_is_remote(node, other->node))
            return false;
    }
    return true;
}

bool wan_is_open(const struct node *node, const struct own_copy *own, const struct peer_copy *other)
{
    struct store_shard shard;

    store_shard(node->store, own->shard, &shard);
    if (!other->we_lack_us || !shard.born || shard.filling || takeover_waits(node, own->shard))
        return true;
    if (is_first_in_region(node, own)) // no write is on its way to a pending replica
        return !owner_is_self(node, own->shard) || is_overdue(node, other);
    return lacks_for(node, other, STALLED_US) &&
           node->now_us - node->repair->caught_up_us >= STALLED_US;
}

uint64_t wan_backlog(struct node *node, uint32_t shard)
{
    const struct own_copy *own = cluster_has_regions(node) ? own_copy_find(node, shard) : NULL;
    uint64_t count = 0;

    for (uint32_t i = 0; own && i < own->other_count; i++) {
        const struct peer_copy *other = own->others[i];
        struct clock missing = clock_in(&node->arena);

        if (!other->we_lack_us || !is_overdue(node, other) || !member_is_remote(node, other->node))
            continue;
        clock_copy(&missing, &other->offer.clock);
        clock_subtract(&missing, store_clock(node->store, shard));
        count += clock_size(&missing);
    }
    return count;
}

uint32_t wan_slots(const struct node *node)
{
    uint64_t slots = node->settings.wan_bytes_per_s / SLOT_BYTES_PER_S;

    return slots < 1 ? 1 : slots > PULLS_WAN ? PULLS_WAN : (uint32_t)slots;
}

// The rate is a fixed limit. The general budget, which applies too, gives way to requests.
struct budget *wan_budget(struct node *node)
{
    struct budget *budget = &node->repair->wan;

    budget_set_rates(budget, node->settings.wan_bytes_per_s, UINT64_MAX, 0);
    budget_fill(budget, node->now_us);
    return budget;
}
