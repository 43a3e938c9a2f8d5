// SPDX-License-Identifier: Apache-2.0
// What the coordinator and the replicas of an ordered read have in common.
#ifndef NODE_CORE_TYPES_ORDERED_H
#define NODE_CORE_TYPES_ORDERED_H

#include "node/core/types/api.h"
#include "node/data/span_question.h"

// The position of an item in the read of `key`. False if it is of another bucket or group.
bool ordered_position(struct node *node, const struct key *key, const struct page_item *item,
                      struct slice *out);

// Ends the span of a table with the shard of `key`. True if that cut something off.
bool ordered_clamp(struct node *node, const struct key *key, struct key_span *span);

// Of a range that has been validated; in the arena.
struct span_question ordered_question(struct node *node, const struct range *range);

// Loads the records that the index has for a span; see store_fetch_key.
uint64_t ordered_fetch_span(struct node *node, const struct key *key, struct key_span span,
                            uint32_t items_max);

#endif
