// SPDX-License-Identifier: Apache-2.0
// Hinted handoff (DeCandia et al., "Dynamo", SOSP 2007, section 4.6).
//
// When an owner of a shard is down or late, a put sends its write to a fallback node instead
// (write/put.c). That node keeps no queue of hints, and does not record which owner it replaces. It
// stores the write in a partial replica of the shard, and ordinary anti-entropy delivers it
// (repair/anti_entropy.c, which also explains dots, shard clocks and offers):
//
//   coordinator        fallback node                           each owner, once it is reachable
//        │─── write ──────▶│ stores it on disk                    │
//        │◀── acknowledge ─│                                      │
//                          │─── offer: its shard clock ──────────▶│ finds dots that it lacks
//                          │◀── sync: asks for those dots ────────│
//                          │─── the records ─────────────────────▶│ stores them on disk
//                          │◀── offer: a clock with those dots ───│
//                          │ erases the replica, if all owners have all of its dots
//                          │─── offer: an empty clock ───────────▶│ forgets the fallback node
//
// So this file sends nothing. It decides when the fallback node may erase its replica:
//
//   first write          all owners have               erased         the owners
//   ─────────▶ HOLDING ─────────────────▶ DELIVERED ──────────▶ EMPTY ──────────▶ forgotten
//               │  ▲     every write                              ▲   were told
//               ▼  │                                              │ erased
//              CORRUPT                                         LEFTOVER
//
// The state is derived in each turn, from the store and the owners' latest offers. A new write thus
// leads back to HOLDING from any state. After a restart, the owners must offer their clocks again.
//
// A hinted write is never timed out or evicted: a fallback node whose dot log is full refuses more
// writes. A node that loses a shard in rebalancing gives up its replica by the same rules.
#include "node/core/handoff/handoff.h"

#include "node/core/runtime/action.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/shard/ahead.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/orphans.h"
#include "node/core/shard/publish.h"
#include "node/core/shard/reports.h"
#include "node/core/shard/table.h"

#include <inttypes.h>
#include <stdlib.h>

enum handoff_state {
    HANDOFF_HOLDING,    // an owner may still need something of this replica
    HANDOFF_PUBLISHING, // it has copied keys whose dots no owner has
    HANDOFF_DELIVERED,  // every owner has all of its writes on disk
    HANDOFF_CORRUPT,    // the owners lack only writes that are unreadable here
    HANDOFF_LEFTOVER,   // rebalancing has left a replica whose clock has no writes
    HANDOFF_EMPTY,      // nothing is stored, but the owners may not know that yet
};

// Exists only while the replica is CORRUPT.
struct handoff_wait {
    uint64_t since_us;
    uint64_t offer_version; // of this replica at that time
};

// ---- 1. hold the writes until the owners have them ----------------------------------------------

// An offer shows only what is on disk, so it serves as the acknowledgement. All N owners must have
// sent one; a quorum is not enough. An owner that was declared dead must be replaced first, because
// the writes that it had may now exist only here. One owner must be complete, because the disk of
// an incomplete one may yet be exchanged for a found one.
static bool owners_have(const struct node *node, const struct own_copy *replica, struct clock *out)
{
    return copy_has_complete_owner(replica) && !owner_is_missing(node, replica->shard) &&
           owners_common_clock(replica, out);
}

// Copied keys have dots that the shard clock lacks. Unless the owners have those dots, the replica
// publishes the keys under new dots, which it then hands off.
static enum handoff_state copies_state(struct node *node, const struct own_copy *replica)
{
    struct clock ahead = clock_in(&node->arena), delivered = clock_in(&node->arena);

    if (!owners_have(node, replica, &delivered))
        return HANDOFF_HOLDING;
    ahead_join(node, replica->shard, &ahead);
    clock_subtract(&ahead, &delivered);
    clock_subtract(&ahead, store_clock(node->store, replica->shard));
    if (!ahead.count)
        return HANDOFF_DELIVERED;
    if (!orphans_unoffered(node, replica).count)
        return HANDOFF_HOLDING;
    return publish_is_pending(node, replica) ? HANDOFF_PUBLISHING : HANDOFF_DELIVERED;
}

// After a negative result, the clocks are not compared again until an offer changes.
static bool is_delivered(struct node *node, struct own_copy *replica)
{
    struct clock delivered = clock_in(&node->arena);

    if (!replica->has_new_offers || !owners_have(node, replica, &delivered))
        return false;
    // The store's clock includes writes that have arrived since this node's last offer.
    if (clock_covers(&delivered, store_clock(node->store, replica->shard)))
        return true;
    replica->has_new_offers = false;
    return false;
}

// Whether every undelivered write is in a corrupt record, and no other fallback node can have it.
static bool is_undeliverable(struct node *node, const struct own_copy *replica)
{
    const struct clock *stored = store_clock(node->store, replica->shard);
    struct clock delivered = clock_in(&node->arena), missing = clock_in(&node->arena);
    struct store_ask ask = {
        .shard = replica->shard, .clock = &missing, .items_max = 1, .bytes_max = PAGE_BYTES};
    struct store_effects records;
    struct store_shard shard;

    store_shard(node->store, replica->shard, &shard);
    if (!shard.unknown || shard.born)
        return false; // no key is corrupt, or the replica is complete and corruption/ rebuilds it
    if (!repair_no_other_guest(node) || removed_member_is_listed(node))
        return false; // a member is down, has just started, or has hinted writes too
    if (!owners_have(node, replica, &delivered) || !clock_equal(&replica->ours.clock, stored))
        return false; // the exchange of offers is not finished
    clock_copy(&missing, stored);
    clock_subtract(&missing, &delivered);
    return missing.count && store_missing(node->store, &ask, &node->arena, &records) == 0 &&
           records.unknown && !records.count && !records.below_floor;
}

static enum handoff_state handoff_state(struct node *node, struct own_copy *replica)
{
    uint32_t shard = replica->shard;
    enum handoff_state copies =
        replica_is_ahead(node, shard) ? copies_state(node, replica) : HANDOFF_DELIVERED;

    if (copies != HANDOFF_DELIVERED)
        return copies;
    if (store_clock(node->store, shard)->count) {
        if (is_delivered(node, replica))
            return HANDOFF_DELIVERED;
        return is_undeliverable(node, replica) ? HANDOFF_CORRUPT : HANDOFF_HOLDING;
    }
    // A cancelled transfer, or a complete replica of a shard that was never written.
    if (replica_is_part(node, shard) || replica_born(node, shard))
        return HANDOFF_LEFTOVER;
    return HANDOFF_EMPTY;
}

// ---- 2. erase the replica -----------------------------------------------------------------------

// The replica is erased as a whole, never write by write. A large one takes several calls, which
// return ERR_AGAIN. After any error, the next turn decides again.
static int erase(struct node *node, const struct own_copy *replica)
{
    uint64_t position;
    int err;

    check(replica_state(node, replica->shard) == REPLICA_FALLBACK);
    err = store_erase(node->store, replica->shard, &position);
    check(err || store_clock(node->store, replica->shard)->count == 0);
    return err;
}

static void erasure_report(struct node *node, const struct own_copy *replica, int err)
{
    if (!err)
        node->replicas->offers_due = true; // the next turn offers the new clock
    else if (err != ERR_AGAIN)
        node_log(node, LOG_WARNING, "shard %" PRIu32 ": cannot erase the fallback replica: %s",
                 replica->shard, err_text(err));
}

// ---- 3. tell the owners, and forget the shard ---------------------------------------------------

// Whether the erasure is on disk, and the empty clock was offered to each reachable owner. An owner
// that misses this offer keeps asking, and a node without a replica answers with an empty clock.
static bool is_announced(const struct node *node, const struct own_copy *replica)
{
    bool offer_is_current = replica->version && !replica->has_next;

    check(store_clock(node->store, replica->shard)->count == 0);
    if (!offer_is_current || replica->ours.clock.count)
        return false;
    for (uint32_t i = 0; i < replica->other_count; i++) {
        const struct peer_copy *owner = replica->others[i];

        if (node_reachable(node, owner->node) && owner->offered_version != replica->version)
            return false;
    }
    return true;
}

// ---- the exception: give up writes that are corrupt ---------------------------------------------

// The owners cannot rebuild a write that they never had. Another copy may still be in flight,
// however, so the replica must stay CORRUPT and unchanged for the cool-down period (70 s).
static bool has_waited(const struct node *node, struct own_copy *replica)
{
    struct handoff_wait *wait = replica->handoff;

    check(replica->version > 0);
    if (!wait)
        wait = replica->handoff = memory_new(sizeof *wait);
    if (wait->offer_version != replica->version)
        *wait = (struct handoff_wait){node->now_us, replica->version};
    return node->now_us >= wait->since_us + node->settings.repair_cool_down_us;
}

// The causal contexts of delivered records may name the lost dots, and the owners would wait for
// those forever. So the erased replica keeps them as a write without a value, and is HOLDING again.
static int erase_but_keep_lost_dots(struct node *node, const struct own_copy *replica)
{
    struct clock lost = clock_in(&node->arena);
    struct store_item unused = {0};
    int err;

    clock_copy(&lost, store_clock(node->store, replica->shard));
    for (uint32_t i = 0; i < replica->other_count; i++) {
        const struct peer_copy *other = replica->others[i];

        if (other->owner && !other->heir) // a pending replica does not count
            clock_subtract(&lost, &other->offer.clock);
    }
    do
        err = erase(node, replica);
    while (err == ERR_AGAIN && lost.count);
    if (err || !lost.count)
        return err;
    key_shard_first(replica->shard, node->topology->shards, unused.tree_key);
    return dots_adopt(node, &unused, &lost);
}

// This erasure must finish in one turn, because a half-erased dot log would look like one that has
// overflowed. The delivered dots are therefore pruned during the wait, so that few remain.
static void give_up_when_due(struct node *node, struct own_copy *replica)
{
    struct clock delivered = clock_in(&node->arena);
    bool is_due = has_waited(node, replica), has_more;

    check(owners_have(node, replica, &delivered));
    has_more = store_prune(node->store, replica->shard, &delivered, PRUNE_DOTS);
    if (has_more || !is_due)
        return;
    node_log(node, LOG_ALARM,
             "a corrupt record in shard %" PRIu32 ", stored here for hinted handoff, held a write "
             "that no other replica has: the write is lost",
             replica->shard);
    erasure_report(node, replica, erase_but_keep_lost_dots(node, replica));
}

// ---- the turn -----------------------------------------------------------------------------------

// The repair timer calls this, about twice a second, for each replica that this node does not own.
void handoff_turn(struct node *node, struct own_copy *replica)
{
    enum handoff_state state = handoff_state(node, replica);

    check(!replica->owned);
    if (state != HANDOFF_CORRUPT) {
        free(replica->handoff);
        replica->handoff = NULL;
    }
    switch (state) {
    case HANDOFF_HOLDING: // the owners pull
        break;
    case HANDOFF_PUBLISHING:
        if (repair_allows(node))
            publish_some(node, replica);
        break;
    case HANDOFF_DELIVERED:
        erasure_report(node, replica, erase(node, replica));
        break;
    case HANDOFF_CORRUPT:
        give_up_when_due(node, replica);
        break;
    case HANDOFF_LEFTOVER: // the clock stays empty, so there is nothing to report
        (void)erase(node, replica);
        break;
    case HANDOFF_EMPTY:
        if (is_announced(node, replica))
            own_copy_free(node, replica);
        break;
    }
}
