// SPDX-License-Identifier: Apache-2.0
// In a typed bucket a write rests on what its coordinator has seen: an addition returns the total
// that is there, a delete covers what is there. That is all there is while one owner coordinates
// (first.c). An owner that comes back is the first one at once, and has yet to fetch what was
// written meanwhile: its counters would go back, and its deletes would spare what it has missed.
//
// So while there is any doubt the key is read first, which repairs our copy (read_repair.c). A read
// that fails holds nothing up: a counter goes on counting on both sides of a partition.
#include "node/core/behind.h"

#include "node/core/copies.h"
#include "node/core/first.h"
#include "node/core/get.h"
#include "node/core/owners.h"
#include "node/core/park.h"
#include "node/core/peers.h"

enum {
    // An offer tells what was durable a turn or two ago: those that come sooner after an owner has
    // come or gone may not name what was written just before.
    UNSETTLED_US = 4 * OFFER_US,
    READ_SHARE = 4 // the read has one part in so many of the write's time
};

static bool may_have_more(const struct node *node, uint32_t shard, const struct peer_copy *other)
{
    const struct peer *peer = peer_find(node, other->node);

    if (peer && peer->changed_us && node->now_us < peer->changed_us + UNSETTLED_US)
        return true;
    if (!node_reachable(node, other->node))
        return false;
    return !other->actor || (other->we_lack_us &&
                             !clock_covers(store_clock(node->store, shard), &other->offer.clock));
}

static bool may_be_behind(const struct node *node, uint32_t shard)
{
    const struct own_copy *own = own_copy_find(node, shard);

    if (!own)
        return false;
    for (uint32_t i = 0; i < own->other_count; i++) {
        const struct peer_copy *other = own->others[i];

        if (other->owner && !other->heir && may_have_more(node, shard, other))
            return true;
    }
    return first_owner_is_another(node, shard); // who asked us has given up on that one
}

bool behind_read_first(struct node *node, const struct origin *origin,
                       const struct request *request, const struct key *key,
                       const struct bucket_properties *properties)
{
    struct request parked;

    // A token says itself what was seen. Who reads one copy has chosen to do without the others.
    if (!bucket_is_typed(key->bucket) || request->has_token || request->has_read ||
        level_resolve(properties->r, replicas_count(node)) == 1)
        return false;
    if (!node_holds(node, key->shard) || !may_be_behind(node, key->shard) ||
        owners_reachable(node, key->shard) < 2)
        return false;
    parked = *request;
    parked.has_read = true;
    get_start_for(node, key, request->timeout_ms / READ_SHARE + 1,
                  park_until_resumed(node, origin, &parked));
    return true;
}
