// SPDX-License-Identifier: Apache-2.0
// Pages of records, as they are given to other replicas and as they come from them.
#ifndef NODE_CORE_REPAIR_PAGE_H
#define NODE_CORE_REPAIR_PAGE_H

#include "node/core/runtime/machine.h"

void page_answer(struct node *node, uint64_t to, const struct message *answer,
                 const struct page *page, uint64_t position);

// The tree key and the store's key of an item; ERR_PROTOCOL when it is not of this shard.
int page_item_key(const struct node *node, uint32_t shard, struct page_item *item, struct key *out);
int giver_allows(struct node *node, uint64_t from, uint32_t shard, bool whole);
void page_of_effects(struct node *node, const struct store_effects *effects, struct page *page);

// The item that is too large for any message, or NULL. Its key is logged.
const struct store_effect *effects_oversized(struct node *node,
                                             const struct store_effects *effects);

#endif
