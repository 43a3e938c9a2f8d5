// SPDX-License-Identifier: Apache-2.0
#include "node/core/repair/held_page.h"

enum {
    KEPT_BYTES_MIN = 32 << 10, // a smaller page is cheap to fetch again
    KEPT_BYTES_PER_US = 32,    // each attempt copies the page, so a large one pauses longer
    KEPT_SHARE = 8             // of the memory for requests; writes wait for the same room
};

bool held_page_keep(struct node *node, struct held_page *held, const struct page *page)
{
    size_t bytes = 0;

    for (uint32_t i = 0; i < page->count; i++) {
        const struct page_item *item = &page->items[i];

        bytes += item->key.size + versions_size(item->object.versions, item->object.count);
    }
    if (bytes < KEPT_BYTES_MIN || node->now_us >= held->arrived_us + AGAIN_US_MAX ||
        node->memory + bytes > node->settings.memory_max / KEPT_SHARE)
        return false;
    page_encode(page, &held->bytes);
    node->memory += held->bytes.size;
    held->retry_us = node->now_us + held->bytes.size / KEPT_BYTES_PER_US;
    return true;
}

struct page held_page_take(struct node *node, struct held_page *held)
{
    struct reader reader = reader_of(arena_copy(&node->arena, buffer_slice(&held->bytes)));
    struct page page = {0};

    check(page_decode(&reader, &node->arena, &page) == 0);
    held_page_done(node, held);
    return page;
}

void held_page_done(struct node *node, struct held_page *held)
{
    node->memory -= held->bytes.size;
    buffer_done(&held->bytes);
}
