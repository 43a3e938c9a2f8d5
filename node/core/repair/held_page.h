// SPDX-License-Identifier: Apache-2.0
// A page that waits for room in the store. That is safe, because the network could delay it too.
#ifndef NODE_CORE_REPAIR_HELD_PAGE_H
#define NODE_CORE_REPAIR_HELD_PAGE_H

#include "node/core/shard/repair_state.h"

struct held_page {
    struct buffer bytes; // charged to node->memory
    uint64_t arrived_us;
    uint64_t retry_us;
};

// Returns false if the page is small, has waited too long, or does not fit into memory.
bool held_page_keep(struct node *node, struct held_page *held, const struct page *page);
struct page held_page_take(struct node *node, struct held_page *held); // moves it to the arena
void held_page_done(struct node *node, struct held_page *held);

#endif
