// SPDX-License-Identifier: Apache-2.0
#include "node/core/shard/lag.h"

#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/shard/copies.h"

enum {
    // An offer tells what was durable a turn or two ago: those that come sooner after an owner has
    // come or gone may not name what was written just before.
    UNSETTLED_US = 4 * OFFER_US,
    LARGE_SHARE = 16 // of the records that one diff may have
};

static bool may_have_more(const struct node *node, const struct own_copy *own,
                          const struct peer_copy *other)
{
    const struct peer *peer = peer_find(node, other->node);

    if (peer && peer->changed_us && node->now_us < peer->changed_us + UNSETTLED_US)
        return true;
    if (!node_reachable(node, other->node))
        return false;
    return (!other->actor || other->we_lack_us || other->offer.flags & OFFER_ORPHANS) &&
           !replica_has_all_of(node, own, other);
}

bool behind_others(const struct node *node, uint32_t shard, bool is_local)
{
    const struct own_copy *own = own_copy_find(node, shard);

    if (!own)
        return false;
    for (uint32_t i = 0; i < own->other_count; i++) {
        const struct peer_copy *other = own->others[i];

        if (other->owner && !other->heir && (!is_local || !member_is_remote(node, other->node)) &&
            may_have_more(node, own, other))
            return true;
    }
    return false;
}

// New writes reach the replica directly, so it soon has everything in an owner's previous offer,
// which resets we_lack_us. A lag therefore ends under steady writes too.
enum lag_size lag_measure(const struct node *node, uint32_t shard)
{
    const struct own_copy *own = own_copy_find(node, shard);
    enum lag_size size = LAG_NONE;
    struct clock missing = {0};

    for (uint32_t i = 0; own && i < own->other_count && size != LAG_LARGE; i++) {
        const struct peer_copy *other = own->others[i];

        if (!other->we_lack_us || !other->owner || other->heir ||
            !node_reachable(node, other->node) || !node_holds(node, shard))
            continue;
        clock_copy(&missing, &other->offer.clock);
        clock_subtract(&missing, store_clock(node->store, shard));
        if (clock_size(&missing) > node->settings.diff_records_max / LARGE_SHARE)
            size = LAG_LARGE;
        else if (missing.count && node->now_us - other->we_lack_us >= UNSETTLED_US)
            size = LAG_OLD;
    }
    clock_done(&missing);
    return size;
}
