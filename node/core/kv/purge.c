// SPDX-License-Identifier: Apache-2.0
// Expired members stay while an owner is down (reap.c), and each read of their key must pass them.
// As in Redis, a write to an expired key therefore deletes the old value. Like a DEL, this needs
// only a majority, so it wins over a renewal that has reached no majority by then.
//
// The write's coordinator works through one key at a time, a page for each read. The expiry
// register stays, so the members that an absent owner still has remain expired.
#include "node/core/kv/purge.h"

#include "node/core/kv/api.h"
#include "node/core/kv/reap.h"
#include "node/core/kv/state.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/release.h"
#include "node/core/shard/copies.h"
#include "node/core/types/api.h"
#include "node/data/expiry/lifetime.h"

enum {
    PAGE_ITEMS = 512,
    PAUSE_US = 2000,
    RETRY_US = 1000000,
    FAILURES_MAX = 10,
    DELAY_US = STORE_LOCKABLE_DELAY_MS * 1000 + 500000 // until reap_merge sees them as expired
};

static void key_end(struct node *node)
{
    reused_drop_first(node);
    node->kv->purge = (struct purge){.due_us = node->now_us + PAUSE_US};
}

static bool page_delete(struct node *node, const struct reply *page)
{
    for (uint32_t i = 0; i < page->scan.item_count; i++) {
        const struct scan_item *item = &page->scan.items[i];

        if (!item->version_count && record_is_member(item->bucket, item->key) &&
            reap_member(node, item))
            return false;
    }
    return true;
}

static void page_fetched(struct node *node, const struct poll *poll, int err,
                         const struct object *merged)
{
    struct purge *purge = &node->kv->purge;
    struct reply page = {0};

    (void)merged;
    if (err || !reap_merge(node, poll, &page) || !page_delete(node, &page)) {
        purge->reading = 0;
        purge->due_us = node->now_us + RETRY_US;
        if (++purge->failures == FAILURES_MAX)
            key_end(node);
    } else if (page.more) {
        *purge = (struct purge){.due_us = node->now_us + PAUSE_US, .has_after = true};
        memcpy(purge->after, page.after.data, TREE_KEY_SIZE);
    } else {
        key_end(node);
    }
}

// Finds the next record of the key, which has its name. A region acknowledges renewals without a
// majority of all owners, so clusters with regions leave the members to reap.c.
static bool key_find(struct node *node, uint64_t low, const struct range *range, struct key *out)
{
    const struct key hash = {.low = low, .shard = (uint32_t)(low % node->topology->shards)};
    const struct store_scan scan = {hash.shard, range->has_after ? range->after : NULL, 1, 0};
    struct store_page page;

    if (!cluster_finalized(node, RELEASE_0_4) || cluster_has_regions(node) ||
        !node_serves(node, scan.shard) || group_scan(node, &hash, &scan, &page))
        return false;
    return page.count && !key_locate(node, page.items->bucket, page.items->key, out);
}

uint64_t purge_deadline(const struct node *node)
{
    const struct reused *reused = reused_first(node);
    const struct purge *purge = &node->kv->purge;

    if (!reused || purge->reading || node->draining)
        return UINT64_MAX;
    return reused->noted_us + DELAY_US > purge->due_us ? reused->noted_us + DELAY_US
                                                       : purge->due_us;
}

void purge_tick(struct node *node)
{
    struct purge *purge = &node->kv->purge;
    struct range range = {
        .items_max = PAGE_ITEMS, .has_after = purge->has_after, .lists_gone = true};
    struct key key;

    if (node->now_us < purge_deadline(node))
        return;
    memcpy(range.after, purge->after, TREE_KEY_SIZE);
    if (!key_find(node, reused_first(node)->low, &range, &key)) {
        key_end(node);
        return;
    }
    get_start_internal(node, &key,
                       (struct internal_read){.fetched = page_fetched,
                                              .timeout_ms = TIMEOUT_MS_DEFAULT,
                                              .range = &range,
                                              .is_majority = true},
                       &purge->reading);
}
