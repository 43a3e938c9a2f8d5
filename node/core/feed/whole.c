// SPDX-License-Identifier: Apache-2.0
// Anti-entropy and read repair copy single records, so a replica can have a part of a commit. Each
// such record arrives with its source's causal context, which includes the whole commit. Likewise,
// the context of a commit includes the commits that it has read. A replica that lacks any of those
// dots keeps them as the record's extra context, even if the record is deleted.
#include "node/core/feed/whole.h"

#include "node/core/runtime/memory.h"

enum { SEARCH_PAGES = 16, SEARCH_PAGE_ITEMS = 256 }; // for one answer

// Only Redis keys have commits, but a record without a name may belong to any bucket.
static bool may_have_partial_commit(struct node *node, uint32_t shard, uint32_t *pages_left)
{
    struct store_scan scan = {shard, NULL, SEARCH_PAGE_ITEMS, SCAN_BYTES_MAX};
    uint8_t after[TREE_KEY_SIZE];
    struct store_shard state;

    store_shard(node->store, shard, &state);
    for (struct store_page page = {.more = state.rests}; page.more;) {
        if (!*pages_left || memory_step_is_full(node) ||
            store_rests(node->store, &scan, &node->arena, &page))
            return true;
        *pages_left -= 1;
        for (uint32_t i = 0; i < page.count; i++) {
            if (!page.items[i].bucket.size || bucket_class_of(page.items[i].bucket)->has_kinds)
                return true;
        }
        scan.after = memcpy(after, page.reached, sizeof after);
    }
    return false;
}

void whole_confirm(struct giving *giving)
{
    const struct feed_ask *ask = &giving->ask;
    uint32_t pages_left = SEARCH_PAGES;

    for (struct feed_shard *at = ask->list; at < ask->list + ask->count; at++) {
        struct cursor_place *place = &at->place;

        place->is_whole = place->state == CURSOR_LOG && clock_covers(&place->done, &place->goal) &&
                          clock_covers(&place->done, &place->shown) &&
                          !may_have_partial_commit(giving->node, at->shard, &pages_left);
    }
}
