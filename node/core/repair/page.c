// SPDX-License-Identifier: Apache-2.0
// Pages of records, as they are given to other replicas and as they come from them.
#include "node/core/repair/page.h"

#include "node/core/repair/stall.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/wait.h"
#include "node/core/shard/ahead.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/table.h"

// Whether what we hold may be given away: a complete copy, whoever has it; of a guest's any part.
int giver_allows(struct node *node, uint64_t from, uint32_t shard, bool whole)
{
    if (!repair_ready(node) || shard >= node->topology->shards)
        return ERR_STALE;
    if (!member_is(node, from))
        return ERR_INVALID;
    if (!replica_born(node, shard) && (whole || owner_is_self(node, shard)))
        return ERR_NOT_SERVING;
    // Requests wait for the little that a new owner lacks (catch_up.c).
    if (!budget_allows(&node->replicas->budget) && !owner_takes_over(node, shard, from))
        return ERR_OVERLOADED;
    if (node->wait_count >= WAITS_MAX || node->memory >= node->settings.memory_max)
        return ERR_OVERLOADED;
    return 0;
}

void page_of_effects(struct node *node, const struct store_effects *effects, struct page *page)
{
    page->items = arena_new(&node->arena, (effects->count + 1) * sizeof *page->items);
    page->count = effects->count;
    page->more = effects->more;
    for (uint32_t i = 0; i < effects->count; i++) {
        const struct store_effect *effect = &effects->items[i];
        struct page_item *item = &page->items[i];

        item->bucket = effect->item.bucket;
        item->key = effect->item.key;
        item->object = effect->item.object;
        item->dots = effect->dots;
        memcpy(item->tree_key, effect->item.tree_key, TREE_KEY_SIZE);
    }
    page->context = clock_in(&node->arena);
    clock_copy(&page->context, store_clock(node->store, page->shard));
}

// What was read may depend on everything logged so far.
void page_answer(struct node *node, uint64_t to, const struct message *answer,
                 const struct page *page, uint64_t position)
{
    struct message message = *answer;
    struct page named = *page;
    struct buffer bytes = {0};

    named.shard = shard_name(node, page->shard);
    named.ahead = clock_in(&node->arena);
    if (node->settings.feeds && peer_has(node, to, FEATURE_0_5))
        ahead_join(node, page->shard, &named.ahead);
    page_encode(&named, &bytes);
    if (budget_allows(&node->replicas->budget)) // an urgent page adds no debt (catch_up.c)
        budget_spend(&node->replicas->budget, bytes.size, page->count);
    message.payload = arena_copy(&node->arena, buffer_slice(&bytes));
    answer_when_durable(node, to, &message, position);
    buffer_done(&bytes);
}

int page_item_key(const struct node *node, uint32_t shard, struct page_item *item, struct key *out)
{
    if (item->bucket.size == 0)
        *out = key_locate_tree(node, item->tree_key);
    else if (key_locate(node, item->bucket, item->key, out))
        return ERR_PROTOCOL;
    key_tree(out, item->tree_key);
    return out->shard == shard ? 0 : ERR_PROTOCOL;
}

const struct store_effect *effects_oversized(struct node *node, const struct store_effects *effects)
{
    for (uint32_t i = 0; i < effects->count; i++) {
        const struct store_item *item = &effects->items[i].item;
        struct key key;

        if (versions_size(item->object.versions, item->object.count) <=
            node->settings.key_bytes_max)
            continue;
        if (key_locate(node, item->bucket, item->key, &key) == 0)
            stall_name_key(node, &key, ERR_TOO_LARGE);
        return &effects->items[i];
    }
    return NULL;
}
