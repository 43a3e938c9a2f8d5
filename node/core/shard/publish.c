// SPDX-License-Identifier: Apache-2.0
#include "node/core/shard/publish.h"

#include "node/core/quorum/minted.h"
#include "node/core/runtime/owners.h"
#include "node/core/shard/ahead.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/era.h"
#include "node/core/shard/orphans.h"
#include "node/core/shard/reports.h"
#include "node/core/shard/table.h"
#include "node/data/confirm.h"

enum { PAGE_ITEMS = 512 };

// This is not stored, so a restart publishes the keys again.
struct publishing {
    uint64_t running, done; // the orphans_sum of the scan in progress, and of the last complete one
    uint8_t after[TREE_KEY_SIZE];
};

// Identifies the orphaned dots that the replica has yet to publish, or is 0. Adopting some of them
// does not change it, because it includes the dots that the clock has.
static uint64_t orphans_sum(struct node *node, const struct own_copy *own)
{
    struct clock ahead = clock_in(&node->arena), ended = clock_in(&node->arena);
    uint64_t sum;

    if (!own->other_count)
        return 0;
    ahead_join(node, own->shard, &ahead);
    for (uint32_t i = 0; i < ahead.count; i++) {
        if (!era_life_goes_on(node, ahead.runs[i].actor))
            clock_add_run(&ended, ahead.runs[i]);
    }
    if (clock_covers(store_clock(node->store, own->shard), &ended))
        return 0;
    sum = clock_sum(&ended) | 1;
    return own->publishing && own->publishing->done == sum ? 0 : sum;
}

bool publish_is_needed(struct node *node, const struct own_copy *own)
{
    return orphans_sum(node, own);
}

bool publish_is_pending(struct node *node, const struct own_copy *own)
{
    struct clock hidden = orphans_unoffered(node, own);

    for (uint32_t i = 0; i < hidden.count; i++) {
        if (era_life_goes_on(node, hidden.runs[i].actor))
            return true;
    }
    return hidden.count && publish_is_needed(node, own);
}

// `deferred` is the part of `orphans` outside the fill clocks. A deferred delete leaves no other
// trace than such a dot in the extra context, which the key shares with others.
static int item_publish(struct node *node, const struct store_item *item,
                        const struct clock *orphans, const struct clock *deferred)
{
    struct key key = key_locate_tree(node, item->tree_key);
    bool is_affected = clock_overlaps(&item->object.rest, deferred);
    int err;

    for (uint32_t i = 0; i < item->object.count; i++)
        is_affected |= clock_contains(orphans, item->object.versions[i].dot);
    key.bucket = item->bucket;
    key.key = item->key;
    err = is_affected ? minted_merge(node, &key, &(struct object){0}) : 0;
    // The adoption still enters the versions of a key that is too large for one record.
    return err == ERR_TOO_LARGE ? 0 : err;
}

// The digest covers the versions of all keys, so such replicas have nothing to tell each other.
static bool others_are_identical(const struct node *node, const struct own_copy *own)
{
    struct store_shard ours;
    bool all = own->owned;

    store_shard(node->store, own->shard, &ours);
    for (uint32_t i = 0; i < own->other_count; i++) {
        const struct offer *offer = &own->others[i]->offer;

        all &= member_is_lost(node, own->others[i]->node) ||
               (own->others[i]->owner && offer->flags & OFFER_SERVES && !offer->unknown &&
                offer->digest == ours.digest &&
                clock_equal(&offer->clock, store_clock(node->store, own->shard)));
    }
    return all && !ours.unknown;
}

void publish_some(struct node *node, struct own_copy *own)
{
    struct store_scan scan = {
        .shard = own->shard, .items_max = PAGE_ITEMS, .bytes_max = PAGE_BYTES};
    struct clock orphans = orphans_ahead(node, own->shard);
    struct clock deferred = clock_in(&node->arena), filled = clock_in(&node->arena);
    uint64_t sum = orphans_sum(node, own);
    struct publishing *state;
    struct store_page page;

    if (!own->publishing)
        own->publishing = memory_new(sizeof *own->publishing);
    state = own->publishing;
    if (sum && others_are_identical(node, own)) {
        state->done = sum;
        return;
    }
    scan.after = state->running == sum ? state->after : NULL;
    if (!sum || orphans_scan(node, &scan, &page))
        return;
    budget_spend(&node->replicas->budget, 0, page.count);
    fill_clocks_join(node, own->shard, &filled);
    clock_copy(&deferred, &orphans);
    clock_subtract(&deferred, &filled);
    for (uint32_t i = 0; i < page.count; i++) {
        if (item_publish(node, &page.items[i], &orphans, &deferred))
            return;
        state->running = sum;
        memcpy(state->after, page.items[i].tree_key, TREE_KEY_SIZE);
    }
    state->running = page.more ? sum : 0;
    if (page.more)
        memcpy(state->after, page.reached, TREE_KEY_SIZE);
    else
        state->done = sum;
}
