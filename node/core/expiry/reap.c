// SPDX-License-Identifier: Apache-2.0
// No replica drops a member by itself. It may have missed a renewal, and a renewal with an unknown
// outcome may be on a single owner, from where it would later save only the remaining members.
//
// The first owner therefore reads the members and the register from all owners, and deletes what
// had expired before that read. All must hold the same register, or a quorum that lacks the last
// deadline would show the remaining members. The deletes have dots, so they reach every replica.
// The register is deleted last, because expired members would return without it.
#include "node/core/expiry/reap.h"

#include "node/core/expiry/state.h"
#include "node/core/lock/lock.h"
#include "node/core/page/page.h"
#include "node/core/prune/late.h"
#include "node/core/quorum/deadlines.h"
#include "node/core/quorum/minted.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/first.h"
#include "node/core/types/api.h"

enum {
    OVERDUE_MS = 60000, // then any owner acts: in data before format 4, the first may lack a member
    CHECK_MS = 4000,    // after which the other owners look whether the first has deleted a record
    // The reads of a batch may cost this much: one for each record, and for each COST_BYTES.
    BATCH_COST = 4096,
    COST_BYTES = 2048,
    LOAD_SHARE = 4 // the reads may use this part of the node's operations and memory
};

// A member that this replica has never seen may still be on a fallback node. The register must
// be closed on all owners, or one that misses the delete would apply it to the key's next members.
static void lifetime_delete(struct node *node, const struct poll *poll)
{
    struct object merged = deadlines_merge(node, poll);
    struct lifetime lifetime = lifetime_decode(&node->arena, &merged);
    struct store_view own;

    if (deadlines_read(node, &poll->key, &own) || !object_same_versions(&own.object, &merged) ||
        prolong_close(node, &poll->key, stamp_next(&node->stamp, node->stamp_us)))
        return;
    for (uint32_t i = 0; i < lifetime.count; i++) {
        if (!clock_covers(store_clock(node->store, poll->key.shard), &lifetime.periods[i].seen))
            return;
    }
    (void)minted_delete(node, &poll->key, &merged.rest);
}

static void member_delete(struct node *node, const struct scan_item *item)
{
    struct clock seen = clock_in(&node->arena);
    struct store_view own;
    struct key key;

    if (key_locate(node, item->bucket, item->key, &key) ||
        token_decode(item->token, item->bucket, item->key, &seen) ||
        store_read(node->store, &key, &node->arena, &own))
        return;
    // Resets alone are left to resets_reap.
    if (!delta_deletes(&(struct delta){.versions = own.object.versions, .count = own.object.count}))
        (void)minted_delete(node, &key, &seen);
}

static void reap_fetched(struct node *node, const struct poll *poll, int err,
                         const struct object *merged)
{
    uint64_t delay_ms = op_age_us(node, &poll->op) / 1000 + STORE_LOCKABLE_DELAY_MS;
    uint64_t wall_ms = locks_expiry_ms(node);
    struct reply page = {0};
    bool has_members = false;

    (void)merged;
    table_remove(&node->expiry->reaping, poll->key.high);
    if (err || wall_ms <= delay_ms || !node_serves(node, poll->key.shard) ||
        !deadlines_agree(node, poll))
        return;
    range_merge(node, poll, wall_ms - delay_ms, &page);
    for (uint32_t i = 0; i < page.scan.item_count; i++) {
        const struct scan_item *item = &page.scan.items[i];

        if (!record_is_member(item->bucket, item->key))
            continue;
        has_members = true;
        if (!item->version_count)
            member_delete(node, item);
    }
    if (!has_members && !page.more && record_is_lifetime(poll->key.bucket, poll->key.key))
        lifetime_delete(node, poll);
}

// The read needs every owner. Its failures would use up the budget that repairs the corruption.
static bool has_corrupt_owner(const struct node *node, uint32_t shard)
{
    const struct own_copy *own = own_copy_find(node, shard);
    bool any = own && own->ours.unknown && !copy_is_alone(node, shard);

    for (uint32_t i = 0; own && i < own->other_count; i++)
        any |= own->others[i]->owner && own->others[i]->offer.unknown;
    return any;
}

static bool owners_are_ready(const struct node *node, uint32_t shard)
{
    return node_serves(node, shard) && owners_reachable(node, shard) == replicas_count(node) &&
           !has_corrupt_owner(node, shard);
}

// Keeps the sweep from examining the same records again and again while they cannot be deleted.
static uint64_t sweep_limit(const struct node *node, uint32_t shard)
{
    if (shard >= node->topology->shards || node->expiry_ms < CHECK_MS ||
        !owners_are_ready(node, shard))
        return 0;
    return node->expiry_ms - (leader_is_another(node, shard, RANKS_ALL) ? CHECK_MS : 0);
}

void reap_upkeep(struct node *node)
{
    node->expiry->reap_cost = 0; // one slow read must not hold up the next batch
    for (uint32_t shard = 0; shard < store_shards(node->store); shard++) {
        for (enum expiry_kind kind = EXPIRY_REAPED; kind <= EXPIRY_RESET; kind++) {
            if (store_has_expired(node->store, shard, kind, node->expiry_ms))
                store_limit_sweep(node->store, shard, kind, sweep_limit(node, shard));
        }
    }
}

static bool may_reap(const struct node *node, const struct store_lapsed *lapsed)
{
    uint32_t shard = lapsed->key.shard;

    return node->expiry->reap_cost < BATCH_COST &&
           node->expiry->reaping.count <= node->settings.operations_max / LOAD_SHARE &&
           node->memory <= node->settings.memory_max / LOAD_SHARE &&
           !table_find(&node->expiry->reaping, lapsed->key.high) && owners_are_ready(node, shard) &&
           (lapsed->deadline_ms + OVERDUE_MS < node->expiry_ms ||
            !leader_is_another(node, shard, RANKS_ALL));
}

uint32_t reap_start(struct node *node)
{
    uint32_t records = 0;

    // A read follows the earlier deletes on each link, so the slowest owner sets the pace.
    if (!node->expiry->reaping.count)
        node->expiry->reap_cost = 0;
    for (const struct store_lapsed *at = store_lapsed(node->store); at; at = at->next) {
        struct range range = {.items_max = at->records + 1, .lists_gone = true};
        struct key before = {.low = at->key.low, .high = at->key.high - 1};

        if (at->records && group_kind_of(at->key.key) == GROUP_TEXT) {
            records += node_serves(node, at->key.shard) &&
                       late_sweep(node, &at->key, at->deadline_ms) == 0;
            continue;
        }
        if (!may_reap(node, at))
            continue;
        if (!at->records) {
            records += resets_reap(node, &at->key);
            continue;
        }
        range.has_after = at->key.high && record_is_member(at->key.bucket, at->key.key);
        key_tree(&before, range.after);
        table_set(&node->expiry->reaping, at->key.high, node);
        page_read_all(node, &at->key, &range, reap_fetched);
        records += at->records;
        node->expiry->reap_cost += at->records + at->bytes / COST_BYTES;
    }
    return records;
}
