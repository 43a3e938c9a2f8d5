// SPDX-License-Identifier: Apache-2.0
// Loads the pages of the data file that a message of anti-entropy or of a shard transfer will read.
#include "node/core/repair/api.h"

#include "node/core/repair/fill.h"
#include "node/core/repair/page.h"
#include "node/core/runtime/owners.h"
#include "node/core/shard/repair_state.h"

static uint64_t need_fetch(struct node *node, uint64_t from, const struct message *message)
{
    const struct need *need = message->need;
    struct clock missing = clock_in(&node->arena);
    struct store_scan scan = {.shard = shard_named(node, need->shard),
                              .after = need->has_after ? need->after : NULL,
                              .bytes_max = PAGE_BYTES};
    const struct store_ask ask = {.shard = scan.shard,
                                  .clock = &missing,
                                  .items_max = node->settings.repair_page_items,
                                  .bytes_max = PAGE_BYTES};

    if (giver_allows(node, from, scan.shard, message->kind == MESSAGE_FILL))
        return 0;
    if (message->kind == MESSAGE_FILL) {
        scan.items_max = fill_items_max(node, from, store_clock(node->store, scan.shard));
        return store_fetch_scan(node->store, &scan, NULL);
    }
    clock_copy(&missing, &need->want);
    clock_subtract(&missing, &need->have);
    return store_fetch_missing(node->store, &ask, &node->arena);
}

// Each item is merged with the local record of its key.
static uint64_t page_fetch(struct node *node, const struct page *page)
{
    uint32_t shard = shard_named(node, page->shard);
    uint64_t ticket = 0;
    struct key key;
    size_t bytes;

    for (uint32_t i = 0; i < page->count; i++) {
        struct page_item item = page->items[i];

        if (page_item_key(node, shard, &item, &key) == 0)
            ticket = ticket_join(ticket, store_fetch_item(node->store, &key, &bytes));
    }
    return ticket;
}

uint64_t repair_fetch(struct node *node, uint64_t from, const struct message *message)
{
    if (message_has(message, BODY_NEED))
        return need_fetch(node, from, message);
    return message->page && node->topology ? page_fetch(node, message->page) : 0;
}
