// SPDX-License-Identifier: Apache-2.0
// A swept version looks deleted to the other replicas, so a replica that has missed a renewal
// (expiry/renewal.h) must not sweep its value. Every renewal begins before the deadline that it
// extends. A replica therefore sweeps only up to its horizon, the time before which it has all
// acknowledged writes. Fallback nodes have no horizon.
//
// Rounds run only while records wait for the sweep. A round notes the time, and then awaits from
// each reachable replica a reply to a ping, which flushes older messages, then a new offer, and
// then the writes in that offer.
//
// The horizon does not wait for a minority of owners or for unreachable fallback nodes, although
// they may hold a renewal. The sweep therefore retains the strings that they can have received,
// until a round ends with every member reachable. Later strings are swept, so the retained data
// grows only when a member comes or goes, or while one is alive but unreachable from this node.
//
// If its disk is nearly full, a node retains only the strings that the unreachable members can have
// renewed with a sloppy quorum. Otherwise, one failed node could make the others refuse writes.
//
// A member that keeps restarting may never be reachable for a whole round. But any offer of a
// process shows all that the member's earlier processes have stored. Once this replica has those
// writes, the member no longer retains the strings that expired before its restart.
#include "node/core/prune/horizon.h"

#include "node/core/quorum/guest.h"
#include "node/core/runtime/action.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/reports.h"
#include "node/core/shard/table.h"
#include "node/core/time/api.h"
#include "node/data/region.h"

#include <inttypes.h>
#include <sys/param.h>

enum {
    ROUND_US = 1000000,   // between the starts of rounds, at least
    SETTLE_US = 10000000, // for gossip to spread a change, and for fallback nodes to make offers
    LOOKUP_US = 2000000,  // between lookups of the strict databases
    OFFER_AGE_MS = 2000,  // allows for the age of an offer, and for clock skew
    WARN_US = 600000000,
    RESTARTS_MIN = 3,     // of a member that keeps restarting,
    STABLE_US = 30000000, // without being reachable for this long
    REPORT_US = 30000000  // of retention before the first warning
};

struct horizon {
    uint64_t reached_ms; // this replica has the writes that were acknowledged before
    uint64_t sloppy_ms;  // the same, including those of a sloppy quorum
    uint64_t heard_ms;   // the same, including those that only one member had
    uint64_t next_ms;    // the time that the current round is to prove; 0: no round
    uint64_t created_us;
    uint64_t begun_us; // of the last round
    uint64_t swept_ms; // no sweep of this data has used a later horizon, even before a restart
    bool lacks_quorum; // the last round could not advance `reached_ms`
};

// The latest horizon of any shard. It is not the clock mark (time/clocks.c), because a sweep under
// a wrong clock must not affect the timestamps and TTLs after a restart.
static const char swept_name[] = "swept";

static uint64_t swept_load(const struct node *node)
{
    struct buffer bytes = {0};
    uint64_t swept_ms = 0;

    if (store_meta_get(node->store, swept_name, &bytes) == 0 && bytes.size == 8)
        swept_ms = bytes_u64(bytes.data);
    buffer_done(&bytes);
    return swept_ms;
}

static void swept_save(struct node *node, uint64_t swept_ms)
{
    uint64_t saved_ms = swept_load(node), position;
    uint8_t bytes[8];

    bytes_put_u64(bytes, swept_ms);
    if (saved_ms < swept_ms || saved_ms > node->wall_ms)
        (void)store_meta_put(node->store, swept_name, slice_of(bytes, sizeof bytes), &position);
}

// After a change of owners, a full transfer or a clock that was set back, the data may have been
// swept up to the present.
static struct horizon *horizon_of(struct node *node, struct own_copy *own)
{
    if (!own->horizon) {
        own->horizon = memory_new(sizeof *own->horizon);
        own->horizon->swept_ms = node->replicas->entered ? node->wall_ms : swept_load(node);
        own->horizon->created_us = node->now_us;
        node->replicas->unsettled_us = node->now_us; // its fallback nodes are not known yet
    }
    if (!store_is_born(node->store, own->shard) ||
        (node->expiry_ms && own->horizon->swept_ms > node->wall_ms))
        own->horizon->swept_ms = node->wall_ms;
    return own->horizon;
}

uint64_t horizon_swept_ms(struct node *node, uint32_t shard)
{
    struct own_copy *own = own_copy_find(node, shard);

    return own && own->owned ? horizon_of(node, own)->swept_ms : UINT64_MAX;
}

// ---- members ------------------------------------------------------------------------------------

// Whether a member may hold writes that it has not yet offered to this node. One that was
// removed as dead counts too, because it can have formed a quorum with the others.
static bool member_is_unheard(const struct node *node, uint64_t id)
{
    const struct peer *peer = peer_find(node, id);

    if (!node_reachable(node, id))
        return true;
    return peer && (peer->is_one_way || node->now_us < peer->changed_us + SETTLE_US);
}

// No write after this time has reached the members that are unreachable now.
static uint64_t last_contact_ms(const struct node *node)
{
    uint64_t age_ms = (node->now_us - node->replicas->unsettled_us) / 1000;

    return (node->wall_ms > age_ms ? node->wall_ms - age_ms : 0) + SETTLE_US / 1000;
}

// Whether a round can end without the writes of this member.
static bool member_is_unsettled(const struct node *node, uint64_t id)
{
    const struct peer *peer = peer_find(node, id);

    return !member_is_lost(node, id) &&
           (!node_reachable(node, id) || (peer && node->now_us < peer->unsettled_us + SETTLE_US));
}

static bool keeps_restarting(const struct peer *peer)
{
    return peer && peer->restarts >= RESTARTS_MIN;
}

// Returns a time since which every unsettled member has restarted and reported, or 0. An
// unreachable member must be the last that has started. Otherwise another member could have passed
// it a renewal after its report, and then have lost its own disk.
static uint64_t restarted_since_us(const struct node *node)
{
    uint64_t since_us = UINT64_MAX, absent_start_us = UINT64_MAX, last_start_us = 0;

    for (uint32_t i = 0; i < members_count(node); i++) {
        const struct member_report *report = report_at(node, i);
        const struct peer *peer = peer_find(node, report->node);

        last_start_us = MAX(last_start_us, report->actor_us);
        if (!member_is_unsettled(node, report->node))
            continue;
        since_us = peer && peer->life == report->actor ? MIN(since_us, report->previous_us) : 0;
        if (!node_reachable(node, report->node))
            absent_start_us = MIN(absent_start_us, report->actor_us);
    }
    return since_us == UINT64_MAX || absent_start_us < last_start_us ? 0 : since_us;
}

struct review {
    bool has_absent;       // a member is unreachable
    uint64_t restarted_us; // see restarted_since_us
};

// Also updates `unsettled_us`. Only owners coordinate renewals, but after the loss of a disk, any
// fallback node can have the last copy.
static struct review members_review(struct node *node)
{
    bool has_absent = false;

    for (uint32_t i = 0; i < members_count(node); i++) {
        uint64_t id = member_at(node, i);
        struct peer *peer = peer_find(node, id);
        bool is_reachable = node_reachable(node, id);

        has_absent |= !is_reachable && !member_is_lost(node, id);
        if (!peer)
            continue;
        if (is_reachable && node->now_us >= peer->changed_us + STABLE_US)
            peer->restarts = 0;
        // A member that is alive but unreachable from here can still receive writes from others.
        if ((!is_reachable || peer->is_one_way) && peer->view.state != MEMBER_UNKNOWN &&
            !state_is_gone(peer->view.state))
            peer->unsettled_us = node->now_us;
        peer->unsettled_us = MAX(peer->unsettled_us, peer->changed_us);
        node->replicas->unsettled_us = MAX(node->replicas->unsettled_us, peer->unsettled_us);
    }
    return (struct review){has_absent, restarted_since_us(node)};
}

// ---- rounds -------------------------------------------------------------------------------------

static void peer_advance(struct node *node, const struct own_copy *own, struct peer_copy *other)
{
    if (other->horizon_step == HORIZON_PING &&
        !clocks_heard(node, other->node, own->horizon->begun_us)) {
        clocks_ask(node, other->node, own->horizon->begun_us);
    } else if (other->horizon_step == HORIZON_PING) {
        other->horizon_step = HORIZON_OFFER;
        other->settled = false;
        other->offer_us = 0;
    } else if (other->horizon_step == HORIZON_WRITES && replica_has_all_of(node, own, other)) {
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

// A fallback node that seems reachable may have been cut off up to SETTLE_US ago.
static void sloppy_advance(const struct node *node, struct own_copy *own)
{
    struct horizon *horizon = own->horizon;

    if (!guests_exist(node) || horizon->heard_ms >= horizon->reached_ms)
        horizon->sloppy_ms = horizon->reached_ms;
    else if (horizon->reached_ms > horizon->sloppy_ms + SETTLE_US / 1000 &&
             !members_can_form_quorum(node, own->shard, member_is_unheard))
        horizon->sloppy_ms = horizon->reached_ms - SETTLE_US / 1000;
}

// Whether this replica has all writes that the member's latest process has reported for the shard.
static bool has_writes_of(const struct node *node, const struct own_copy *own,
                          const struct member_report *report)
{
    const struct peer_copy *other = peer_copy_find(own, report->node);

    if (!other)
        return !report->guests;
    return other->actor == report->actor && replica_has_all_of(node, own, other);
}

// Stays SETTLE_US behind the round, for the same reason as sloppy_advance.
static void restarts_advance(const struct node *node, struct own_copy *own, uint64_t restarted_us)
{
    struct horizon *horizon = own->horizon;
    uint64_t lag_ms = MAX((node->now_us - restarted_us) / 1000 + OFFER_AGE_MS, SETTLE_US / 1000);

    if (restarted_us <= horizon->created_us || node->now_us < horizon->created_us + SETTLE_US ||
        horizon->reached_ms <= horizon->heard_ms + lag_ms)
        return;
    for (uint32_t i = 0; i < members_count(node); i++) {
        if (member_is_unsettled(node, member_at(node, i)) &&
            !has_writes_of(node, own, report_at(node, i)))
            return;
    }
    horizon->heard_ms = horizon->reached_ms - lag_ms;
    horizon->sloppy_ms = MAX(horizon->sloppy_ms, horizon->heard_ms);
}

static void horizon_continue(struct node *node, struct own_copy *own, struct review review)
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
    own->horizon->lacks_quorum = unheard_have_quorum(node, own);
    if (!own->horizon->lacks_quorum)
        own->horizon->reached_ms = own->horizon->next_ms;
    if (!review.has_absent &&
        (!guests_exist(node) || node->now_us >= node->replicas->unsettled_us + SETTLE_US))
        own->horizon->heard_ms = own->horizon->reached_ms;
    sloppy_advance(node, own);
    restarts_advance(node, own, review.restarted_us);
    own->horizon->next_ms = 0;
    if (own->horizon->swept_ms < own->horizon->reached_ms)
        own->horizon->swept_ms = own->horizon->reached_ms;
    swept_save(node, own->horizon->swept_ms);
}

static void horizon_advance(struct node *node, struct own_copy *own, struct review review)
{
    struct horizon *horizon = own->horizon;
    bool serves = node_serves(node, own->shard);

    if (!serves || horizon->reached_ms > node->expiry_ms) // or the time was set back
        horizon->reached_ms = horizon->sloppy_ms = horizon->heard_ms = horizon->next_ms = 0;
    if (serves && !horizon->next_ms && node->now_us >= horizon->begun_us + ROUND_US)
        horizon_begin(node, own);
    if (horizon->next_ms)
        horizon_continue(node, own, review);
    store_limit_sweep(node->store, own->shard, EXPIRY_RENEWABLE, horizon->reached_ms);
}

// ---- retention ----------------------------------------------------------------------------------

static void shortage_warn(struct node *node)
{
    if (node_once_in(node, &node->replicas->retention.warned_us, WARN_US))
        node_log(node, LOG_WARNING,
                 "the disk is nearly full, so expired Redis strings are retained only if a quorum "
                 "of unreachable nodes may have renewed them; restore or remove those nodes");
}

// Names the members for which strings have been retained for longer than a normal restart takes.
static void retention_warn(struct node *node)
{
    struct retention *retention = &node->replicas->retention;
    struct store_totals totals = {0};
    struct buffer causes = {0};

    if (node->now_us < retention->active_until_us)
        store_totals(node->store, &totals);
    if (!totals.retained)
        retention->began_us = 0;
    else if (!retention->began_us)
        retention->began_us = node->now_us;
    if (!totals.retained || node->now_us < retention->began_us + REPORT_US)
        return;
    for (uint32_t i = 0; i < members_count(node); i++) {
        uint64_t id = member_at(node, i);

        if (member_is_unheard(node, id) && !member_is_lost(node, id))
            buffer_add_format(&causes, "%s%s %s", causes.size ? ", " : "", node_name_of(node, id),
                              keeps_restarting(peer_find(node, id)) ? "keeps restarting"
                              : node_reachable(node, id)            ? "has only just returned"
                                                                    : "is unreachable");
    }
    if (causes.size && node_once_in(node, &retention->reported_us, WARN_US))
        node_log(node, LOG_WARNING,
                 "retaining expired Redis strings (about %" PRIu64
                 ") that another node may have renewed: %.*s",
                 totals.retained, (int)causes.size, (const char *)causes.data);
    buffer_done(&causes);
}

// Strict databases have no sloppy quorums. Their waiver briefly outlasts the shortage, because each
// new waiver makes the sweep examine the retained strings of all databases.
static void waiver_update(struct node *node, bool is_needed, strict_lookup *strict_databases)
{
    struct retention *retention = &node->replicas->retention;
    struct retention_waiver *waiver = &retention->waiver;
    uint32_t before = waiver->databases;

    if (is_needed)
        retention->waived_until_us = node->now_us + SETTLE_US;
    if (node->now_us >= retention->waived_until_us)
        waiver->databases = 0;
    else if (node_once_in(node, &retention->looked_up_us, LOOKUP_US))
        waiver->databases = strict_databases(node, before);
    if (!waiver->databases)
        waiver->since_ms = 0;
    else if (waiver->databases & ~before || waiver->since_ms > node->expiry_ms)
        waiver->since_ms = node->expiry_ms; // in the second case, the time was set back
}

// Returns whether the shard is stalled: even a nearly full disk cannot remove its expired strings.
static bool shard_advance(struct node *node, struct own_copy *own, struct review review,
                          bool is_tight)
{
    struct retention *retention = &node->replicas->retention;
    const struct horizon *horizon = horizon_of(node, own);
    bool retains = store_has_expired(node->store, own->shard, EXPIRY_RETAINED, node->expiry_ms);

    if (!retains && !store_has_expired(node->store, own->shard, EXPIRY_RENEWABLE, node->expiry_ms))
        return false;
    horizon_advance(node, own, review);
    store_limit_sweep(node->store, own->shard, EXPIRY_RETAINED,
                      is_tight ? horizon->sloppy_ms : horizon->heard_ms);
    // After a restart or a transfer, the store does not know which strings were retained.
    if (review.has_absent || retains ||
        store_has_expired(node->store, own->shard, EXPIRY_RENEWABLE,
                          node->expiry_ms - SETTLE_US / 1000))
        retention->active_until_us = node->now_us + SETTLE_US;
    return horizon->lacks_quorum ||
           (horizon->next_ms && node->now_us > horizon->begun_us + SETTLE_US) ||
           (is_tight && horizon->sloppy_ms + SETTLE_US / 1000 < horizon->reached_ms);
}

void horizons_advance(struct node *node, strict_lookup *strict_databases)
{
    struct retention *retention = &node->replicas->retention;
    bool is_ready = repair_ready(node), is_stalled = false;
    struct review review = is_ready ? members_review(node) : (struct review){0};
    bool is_tight =
        is_ready && node->now_us < retention->active_until_us && store_is_nearly_full(node->store);

    if (is_ready)
        waiver_update(node, is_tight && review.has_absent && guests_exist(node), strict_databases);
    for (uint32_t shard = 0; shard < store_shards(node->store); shard++) {
        struct own_copy *own = is_ready ? own_copy_find(node, shard) : NULL;

        store_limit_sweep(node->store, shard, EXPIRY_RENEWABLE, 0);
        store_limit_sweep(node->store, shard, EXPIRY_RETAINED, 0);
        if (own && own->owned)
            is_stalled |= shard_advance(node, own, review, is_tight);
    }
    if (!is_stalled || !retention->releasable_ms || retention->releasable_ms > node->expiry_ms)
        retention->releasable_ms = node->expiry_ms;
    if (review.has_absent && is_tight)
        shortage_warn(node);
    if (is_ready)
        retention_warn(node);
    store_retain(node->store, last_contact_ms(node), retention->waiver);
}

bool horizons_may_retain(const struct node *node, uint64_t *out_releasable_ms)
{
    *out_releasable_ms = node->replicas->retention.releasable_ms;
    return node->now_us < node->replicas->retention.active_until_us;
}
