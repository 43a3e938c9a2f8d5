// SPDX-License-Identifier: Apache-2.0
// A write can arrive after the sweep of a record that was not retained (horizon.c). The versions of
// a record affect each other's deadlines, and a replica that gets such a write before its sweep can
// reach another result. Two rules give that difference a dot, so that replication settles it:
//
// - A replica that may have swept before the write replicates its result (late_admit).
// - A replica that expires a sum by the deadline of a concurrent version replicates that removal
//   if another owner still lacks one of the two (late_sweep).
//
// A value that a late PERSIST has kept is exempt. It counts in the digest, so the comparison of the
// replicas can restore it (repair/compare.c), whereas a dot would delete it everywhere.
#include "node/core/prune/late.h"

#include "node/core/prune/horizon.h"
#include "node/core/quorum/minted.h"
#include "node/core/repair/api.h"
#include "node/core/runtime/peers.h"
#include "node/core/shard/copies.h"
#include "node/data/counter.h"
#include "node/data/expiry/lifetime.h"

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
    int64_t number;

    if (due_ms >= node->wall_ms || !deadline_outlasts(version->expires_ms, node->expiry_ms) ||
        (typed_is_text(value) && !typed_integer(slice_of(value.data + 1, value.size - 1), &number)))
        return false;
    return due_ms < horizon_swept_ms(node, key->shard);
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

static bool is_late(struct node *node, const struct key *key, const struct object *written,
                    struct arena *arena)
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
            store_read_trimmed(node->store, key, arena, &own) ||
            clock_contains(&own.object.rest, at->dot))
            continue;
        if ((is_old || renews_swept(clock, &own.object, written, false)) &&
            !(version_is_renewal(at) && version_over(node, key, written, at)))
            return !renews_swept(clock, &own.object, written, true);
    }
    return false;
}

int late_admit(struct node *node, const struct key *key, const struct delta *delta, bool is_part)
{
    const struct object written = {delta->versions, delta->count, delta->context};
    struct arena arena = {0}; // a step can admit a page of keys, each with a long extra context
    bool is_due;
    int err;

    if (is_recent(node, &written) || !bucket_class_of(key->bucket)->has_kinds ||
        group_kind_of(key->key) != GROUP_TEXT)
        return 0;
    is_due = is_late(node, key, &written, &arena);
    arena_done(&arena);
    if (!is_due || !node_holds(node, key->shard))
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

int late_sweep(struct node *node, const struct key *key, uint64_t wall_ms)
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
