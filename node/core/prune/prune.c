// SPDX-License-Identifier: Apache-2.0
// An entry leaves the dot log when all other owners have its dot on disk, and some owner is
// complete. Nothing is ever dropped from a key's causal context: orphaned dots are adopted instead
// (adopt.c).
#include "node/core/prune/prune.h"

#include "node/core/prune/adopt.h"
#include "node/core/repair/api.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/reports.h"
#include "node/core/types/api.h"

// Nothing may leave the dot log that some owner lacks.
static bool owners_cover(const struct own_copy *own, const struct clock *known)
{
    bool all = true;

    for (uint32_t i = 0; i < own->other_count; i++)
        all &= !own->others[i]->owner || clock_covers(&own->others[i]->offer.clock, known);
    return all;
}

// Only a complete replica can pass on a write that has left the dot log, by a shard transfer. An
// incomplete one may become a fallback node, so it keeps its log until an owner is complete.
static void dots_drain(struct node *node, struct own_copy *own)
{
    struct clock known = clock_in(&node->arena);
    struct store_shard shard;

    own->has_new_offers = false;
    store_shard(node->store, own->shard, &shard);
    if (!shard.dots || (!shard.born && !copy_has_complete_owner(own)) ||
        !owners_common_clock(own, &known))
        return;
    check_slow(owners_cover(own, &known));
    own->has_new_offers = store_prune(node->store, own->shard, &known, PRUNE_DOTS);
}

bool prune_turn(struct node *node, struct own_copy *own)
{
    bool may_settle, may_adopt;

    check(own->owned);
    if (own->has_new_offers)
        dots_drain(node, own);
    if (own_transfer_continue(node, own))
        return false;
    may_settle = own->settles && lives_calm(node, own) && !removed_member_is_listed(node);
    may_adopt = adopt_wanted(node, own);
    if ((may_settle || may_adopt) && !repair_all_well(node))
        return true;
    if (may_settle)
        lives_end(node, own);
    if (may_adopt && repair_allows(node))
        adopt_some(node, own);
    // A member that shares no shard with this node reports its restart only if it is asked.
    return own->ahead_us && own->has_orphans;
}
