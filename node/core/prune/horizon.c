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
// The horizon does not wait for a minority of owners or for unreachable fallback nodes, so their
// writes can arrive after the sweep. The versions of a record affect each other's deadlines, and a
// replica that gets such a write before its sweep can reach another result. Two rules give that
// difference a dot, so that ordinary replication settles it:
//
// - A replica that may have swept before the write replicates its result (horizon_admit).
// - A replica that expires a sum by the deadline of a concurrent version replicates that removal
//   if another owner still lacks one of the two (horizon_sweep).
//
// A value that a late PERSIST has kept is exempt. It counts in the digest, so the comparison of the
// replicas can restore it (repair/compare.c), whereas a dot would delete it everywhere.
#include "node/core/prune/horizon.h"

#include "node/core/quorum/minted.h"
#include "node/core/repair/api.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/table.h"
#include "node/core/time/api.h"
#include "node/data/counter.h"
#include "node/data/expiry/lifetime.h"
#include "node/data/region.h"

enum { ROUND_US = 1000000 }; // between the starts of rounds, at least

struct horizon {
    uint64_t reached_ms; // this replica has the writes that were acknowledged before
    uint64_t next_ms;    // the time that the current round is to prove; 0: no round
    uint64_t begun_us;   // of the last round
    uint64_t swept_ms;   // no sweep of this data has used a later horizon, even before a restart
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
    }
    if (!store_is_born(node->store, own->shard) ||
        (node->expiry_ms && own->horizon->swept_ms > node->wall_ms))
        own->horizon->swept_ms = node->wall_ms;
    return own->horizon;
}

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
    if (own->horizon->swept_ms < own->horizon->reached_ms)
        own->horizon->swept_ms = own->horizon->reached_ms;
    swept_save(node, own->horizon->swept_ms);
}

void horizons_advance(struct node *node)
{
    bool is_ready = repair_ready(node);

    for (uint32_t shard = 0; shard < store_shards(node->store); shard++) {
        struct own_copy *own = is_ready ? own_copy_find(node, shard) : NULL;
        struct horizon *horizon = own ? horizon_of(node, own) : NULL;
        bool serves;

        store_limit_sweep(node->store, shard, EXPIRY_RENEWABLE, 0);
        if (!own || !store_has_expired(node->store, shard, EXPIRY_RENEWABLE, node->expiry_ms))
            continue;
        serves = node_serves(node, shard);
        if (!serves || horizon->reached_ms > node->expiry_ms) // or the time was set back
            horizon->reached_ms = horizon->next_ms = 0;
        if (serves && !horizon->next_ms && node->now_us >= horizon->begun_us + ROUND_US)
            horizon_begin(node, own);
        if (horizon->next_ms)
            horizon_continue(node, own);
        store_limit_sweep(node->store, shard, EXPIRY_RENEWABLE, horizon->reached_ms);
    }
}

// ---- late writes --------------------------------------------------------------------------------

// No sweep before this time can concern the version.
static uint64_t earliest_sweep_ms(const struct version *version)
{
    return (version->stamp >> STAMP_LOGICAL_BITS) + STORE_LOCKABLE_DELAY_MS;
}

static bool is_recent(const struct node *node, const struct object *written)
{
    for (uint32_t i = 0; i < written->count; i++) {
        if (earliest_sweep_ms(&written->versions[i]) < node->wall_ms)
            return false;
    }
    return true;
}

// Whether a version is old enough to have shared a deadline with one that this replica has swept.
// Of the texts, only numbers share theirs with concurrent sums.
static bool predates_sweep(struct node *node, const struct key *key, const struct version *version)
{
    uint64_t due_ms = earliest_sweep_ms(version);
    struct slice value = version->value;
    struct own_copy *own;
    int64_t number;

    if (due_ms >= node->wall_ms || !deadline_outlasts(version->expires_ms, node->expiry_ms) ||
        (typed_is_text(value) && !typed_integer(slice_of(value.data + 1, value.size - 1), &number)))
        return false;
    own = own_copy_find(node, key->shard);
    return !own || due_ms < horizon_of(node, own)->swept_ms;
}

// Whether the record has this value, a later sum of its actor, or a later text.
static bool has_or_replaces(const struct object *stored, const struct version *value)
{
    for (uint32_t i = 0; i < stored->count; i++) {
        const struct version *at = &stored->versions[i];

        if (!version_is_renewal(at) && at->stamp >= value->stamp &&
            (typed_is_text(at->value) ||
             (!typed_is_text(value->value) && at->dot.actor == value->dot.actor)))
            return true;
    }
    return false;
}

// A recent renewal can have replaced a late one, so its timestamp proves nothing.
static bool renews_swept(const struct clock *clock, const struct object *stored,
                         const struct object *written, bool for_ever)
{
    for (uint32_t i = 0; i < written->count; i++) {
        const struct version *at = &written->versions[i];

        if (version_is_renewal(at) || has_or_replaces(stored, at) ||
            !clock_contains(clock, at->dot))
            continue;
        if (!for_ever || (renewals_apply(written, at).by && !version_deadline(written, at)))
            return true;
    }
    return false;
}

static bool is_late(struct node *node, const struct key *key, const struct object *written)
{
    const struct clock *clock = store_clock(node->store, key->shard);
    struct store_view own;

    for (uint32_t i = 0; i < written->count; i++) {
        const struct version *at = &written->versions[i];
        bool is_old;

        if (version_is_reset(at) || clock_contains(clock, at->dot))
            continue;
        is_old = predates_sweep(node, key, at);
        if ((!is_old && !version_is_renewal(at)) ||
            store_read(node->store, key, &node->arena, &own) ||
            clock_contains(&own.object.rest, at->dot))
            continue;
        if ((is_old || renews_swept(clock, &own.object, written, false)) &&
            !(version_is_renewal(at) && version_over(node, key, written, at)))
            return !renews_swept(clock, &own.object, written, true);
    }
    return false;
}

int horizon_admit(struct node *node, const struct key *key, const struct delta *delta, bool is_part)
{
    const struct object written = {delta->versions, delta->count, delta->context};
    int err;

    if (is_recent(node, &written) || !bucket_class_of(key->bucket)->has_kinds ||
        group_kind_of(key->key) != GROUP_TEXT || !is_late(node, key, &written) ||
        !node_holds(node, key->shard))
        return 0;
    err = minted_merge(node, key, is_part ? &(struct object){0} : &written);
    return err == ERR_TOO_LARGE ? 0 : err; // only a full transfer can shrink a fragmented clock
}

// An owner that has all versions has either swept them together or replicated its result. One that
// is unreachable may have a PERSIST, which a dot would undo.
static bool an_owner_lacks(const struct node *node, uint32_t shard, const struct object *object)
{
    const struct own_copy *own = own_copy_find(node, shard);

    for (uint32_t i = 0; own && i < own->other_count; i++) {
        const struct peer_copy *other = own->others[i];

        if (!other->owner || !other->actor || !node_reachable(node, other->node))
            continue;
        for (uint32_t j = 0; j < object->count; j++) {
            if (!clock_contains(&other->offer.clock, object->versions[j].dot))
                return true;
        }
    }
    return false;
}

int horizon_sweep(struct node *node, const struct key *key, uint64_t wall_ms)
{
    struct store_view own;
    struct object left;
    struct delta delta;
    uint64_t position;
    int err = store_read(node->store, key, &node->arena, &own);

    if (err)
        return err;
    object_copy(&node->arena, &own.object, &left);
    for (uint32_t i = 0; i < left.count; i++)
        clock_add(&left.rest, left.versions[i].dot);
    if (!object_drop_expired(&left, wall_ms))
        return 0;
    if (an_owner_lacks(node, key->shard, &own.object))
        return minted_merge(node, key, &left);
    delta = (struct delta){left.versions, left.count, left.rest, .dots = clock_in(&node->arena)};
    return store_apply(node->store, key, &delta, &node->arena, &position);
}
