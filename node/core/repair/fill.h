// SPDX-License-Identifier: Apache-2.0
// A whole shard, page by page, for a copy that is not complete.
#ifndef NODE_CORE_REPAIR_FILL_H
#define NODE_CORE_REPAIR_FILL_H

#include "node/core/repair/page.h"
#include "node/core/shard/repair_state.h"

struct pull;

void fill_ask(struct node *node, struct pull *pull);
void fill_asked(struct node *node, uint64_t from, const struct message *message);

// Removes the items that it has applied from the page.
struct page_result fill_taken(struct node *node, struct pull *pull, struct page *page);

// If every source has refused to resume the transfer, lets it continue with gaps or begin again.
void fill_renew_sources(const struct node *node, struct own_copy *own);

// The most keys in a page that is given to a node with this context.
uint32_t fill_items_max(const struct node *node, uint64_t to, const struct clock *context);

#endif
