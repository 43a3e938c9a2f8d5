// SPDX-License-Identifier: Apache-2.0
// Pages of records, as they are given to other replicas and as they come from them.
#ifndef NODE_CORE_REPAIR_PAGE_H
#define NODE_CORE_REPAIR_PAGE_H

#include "node/core/runtime/machine.h"

// How a pull continues after a page.
struct page_result {
    enum {
        NEXT_PAGE,         // the source has more
        NEXT_RETRY,        // the store has no room for the page now
        NEXT_OTHER_METHOD, // this method cannot succeed with this source
        NEXT_END,          // the pull is complete, or has failed with `err`
    } next;
    int err;
};

void page_answer(struct node *node, uint64_t to, const struct message *answer,
                 const struct page *page, uint64_t position);

int giver_allows(struct node *node, uint64_t from, uint32_t shard, bool whole);
void page_of_effects(struct node *node, const struct store_effects *effects, struct page *page);

// An arena for applying one item, which the next call empties. Each item copies the page's context,
// so the step's arena would grow with the product of both.
struct arena *page_item_arena(struct node *node);

// A key that is too large for one message gets pages of its own. Ends the effects before the first
// such key, or returns true and leaves only that key.
bool effects_isolate_oversized(const struct node *node, struct store_effects *effects);

// Makes the page's only item fit into a message. Returns whether it had to omit versions that the
// asker wants: those that need->have lacks, and for a sync need->want has.
bool page_shrink(struct node *node, const struct need *need, bool is_sync, struct page *page);

// The value of store_ask.unwanted for this request, in the arena.
const struct clock *page_unwanted(struct node *node, const struct need *need,
                                  const struct clock *wanted);

// Decides whether the page's dots beyond `in_order` are deferred, and if so, records that the
// replica is ahead of its clock. Errors are those of ahead_inherit.
int page_decide_deferral(struct node *node, const struct page *page, const struct clock *in_order,
                         bool *out_defers);

#endif
