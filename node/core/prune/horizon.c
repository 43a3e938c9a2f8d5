// SPDX-License-Identifier: Apache-2.0
// A swept version looks deleted to the other replicas, so a replica that has missed a renewal
// (expiry/renewal.h) must not sweep its value. Every renewal begins before the deadline that it
// extends. A replica therefore sweeps only up to its horizon, the time before which it has all
// acknowledged writes. Fallback nodes have no horizon.
//
// Rounds run only while records wait for the sweep. A round notes the time, and then awaits from
// each reachable replica a reply to a ping, which flushes older messages, then a new offer, and
// then the writes in that offer.
#include "node/core/prune/horizon.h"

#include "node/core/repair/api.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/shard/copies.h"
#include "node/core/time/api.h"
#include "node/data/counter.h"
#include "node/data/expiry/lifetime.h"
#include "node/data/region.h"

enum { ROUND_US = 1000000 }; // between the starts of rounds, at least

struct horizon {
    uint64_t reached_ms; // this replica has the writes that were acknowledged before
    uint64_t next_ms;    // the time that the current round is to prove; 0: no round
    uint64_t begun_us;   // of the last round
};

static void peer_advance(struct node *node, const struct own_copy *own, struct peer_copy *other)
{
    if (other->horizon_step == HORIZON_PING &&
        !clocks_heard(node, other->node, own->horizon->begun_us)) {
        clocks_ask(node, other->node, own->horizon->begun_us);
    } else if (other->horizon_step == HORIZON_PING) {
        other->horizon_step = HORIZON_OFFER;
        other->settled = false;
        other->offer_us = 0;
    } else if (other->horizon_step == HORIZON_WRITES && other->actor &&
               clock_covers(store_clock(node->store, own->shard), &other->offer.clock)) {
        other->horizon_step = HORIZON_DONE;
    }
}

// Whether the owners that were not heard can have acknowledged a write at `local` or `quorum`.
static bool unheard_have_quorum(const struct node *node, const struct own_copy *own)
{
    uint64_t owners[REPLICAS_MAX];
    uint32_t unheard = 0;

    for (uint32_t rank = owners_list(node, own->shard, owners); rank-- > 0;) {
        const struct peer_copy *other = peer_copy_find(own, owners[rank]);

        if (other && (other->horizon_step != HORIZON_DONE ||
                      (other->offer.flags & (OFFER_SERVES | OFFER_WAITS)) != OFFER_SERVES))
            unheard |= 1U << rank;
    }
    return ranks_have_region_majority(node->topology, own->shard, unheard);
}

static void horizon_begin(const struct node *node, struct own_copy *own)
{
    own->horizon->next_ms = node->expiry_ms;
    own->horizon->begun_us = node->now_us;
    for (uint32_t i = 0; i < own->other_count; i++)
        own->others[i]->horizon_step = HORIZON_PING;
}

static void horizon_continue(struct node *node, struct own_copy *own)
{
    bool is_complete = true;

    for (uint32_t i = 0; i < own->other_count; i++) {
        if (!node_reachable(node, own->others[i]->node))
            continue;
        peer_advance(node, own, own->others[i]);
        is_complete &= own->others[i]->horizon_step == HORIZON_DONE;
    }
    if (!is_complete)
        return;
    if (!unheard_have_quorum(node, own))
        own->horizon->reached_ms = own->horizon->next_ms;
    own->horizon->next_ms = 0;
}

void horizons_advance(struct node *node)
{
    bool is_ready = repair_ready(node);

    for (uint32_t shard = 0; shard < store_shards(node->store); shard++) {
        struct own_copy *own = is_ready ? own_copy_find(node, shard) : NULL;
        bool serves;

        store_limit_sweep(node->store, shard, EXPIRY_RENEWABLE, 0);
        if (!own || !store_has_expired(node->store, shard, EXPIRY_RENEWABLE, node->expiry_ms))
            continue;
        if (!own->horizon)
            own->horizon = memory_new(sizeof *own->horizon);
        serves = node_serves(node, shard);
        if (!serves || own->horizon->reached_ms > node->expiry_ms) // or the time was set back
            own->horizon->reached_ms = own->horizon->next_ms = 0;
        if (serves && !own->horizon->next_ms && node->now_us >= own->horizon->begun_us + ROUND_US)
            horizon_begin(node, own);
        if (own->horizon->next_ms)
            horizon_continue(node, own);
        store_limit_sweep(node->store, shard, EXPIRY_RENEWABLE, own->horizon->reached_ms);
    }
}

// A restart or a change of owners resets the horizon, so the item's own versions count as well.
static bool may_have_swept(const struct node *node, const struct key *key,
                           const struct object *item, const struct version *sum)
{
    const struct own_copy *own = own_copy_find(node, key->shard);

    for (const struct version *at = item->versions; at < item->versions + item->count; at++) {
        if (clock_contains(store_clock(node->store, key->shard), at->dot) &&
            version_over(node, key, item, at))
            return true;
    }
    return own && own->horizon &&
           (sum->stamp >> STAMP_LOGICAL_BITS) + STORE_LOCKABLE_DELAY_MS < own->horizon->reached_ms;
}

// A late renewal keeps the value alive at other replicas, so the sweep must not spread to them.
static bool is_renewed(const struct node *node, const struct key *key, const struct object *item)
{
    for (const struct version *at = item->versions; at < item->versions + item->count; at++) {
        if (version_is_renewal(at) && !version_is_reset(at) && !version_over(node, key, item, at))
            return true;
    }
    return false;
}

bool horizon_item_is_late(struct node *node, const struct key *key, const struct object *item)
{
    struct store_view own;

    if (!bucket_is_typed(key->bucket) || record_is_member(key->bucket, key->key))
        return false;
    for (uint32_t i = 0; i < item->count; i++) {
        const struct version *sum = &item->versions[i];

        if (version_is_series(sum) && deadline_outlasts(sum->expires_ms, node->expiry_ms) &&
            !clock_contains(store_clock(node->store, key->shard), sum->dot) &&
            may_have_swept(node, key, item, sum))
            return owner_is_self(node, key->shard) && store_is_born(node->store, key->shard) &&
                   !is_renewed(node, key, item) &&
                   !store_read(node->store, key, &node->arena, &own) &&
                   !object_has_value(&own.object);
    }
    return false;
}
