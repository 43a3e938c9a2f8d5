// SPDX-License-Identifier: Apache-2.0
// The dots that an offer has and our clock lacks, with their effects.
#ifndef NODE_CORE_REPAIR_SYNC_H
#define NODE_CORE_REPAIR_SYNC_H

#include "node/core/repair/page.h"
#include "node/core/shard/repair_state.h"

struct pull;

// Whether a transfer should fetch a page of the writes since its fill clock before it continues.
bool sync_is_due(struct node *node, const struct pull *pull);

void sync_ask(struct node *node, struct pull *pull);
void sync_asked(struct node *node, uint64_t from, const struct message *message);
struct page_result sync_taken(struct node *node, struct pull *pull, const struct page *page);

#endif
