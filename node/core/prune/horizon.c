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

#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/shard/copies.h"
#include "node/core/time/api.h"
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
