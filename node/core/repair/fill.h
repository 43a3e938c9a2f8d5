// SPDX-License-Identifier: Apache-2.0
// A whole shard, page by page, for a copy that is not complete.
#ifndef NODE_CORE_REPAIR_FILL_H
#define NODE_CORE_REPAIR_FILL_H

#include "node/core/runtime/machine.h"

struct pull;

void fill_ask(struct node *node, struct pull *pull);
void fill_asked(struct node *node, uint64_t from, const struct message *message);
void fill_taken(struct node *node, struct pull *pull, const struct page *page);

// The most keys in a page that is given to a node with this context.
uint32_t fill_items_max(const struct node *node, uint64_t to, const struct clock *context);

#endif
