// SPDX-License-Identifier: Apache-2.0
// Equal clocks, unequal digests: key by key, and presence wins.
#ifndef NODE_CORE_REPAIR_COMPARE_H
#define NODE_CORE_REPAIR_COMPARE_H

#include "node/core/repair/page.h"

struct pull;

void compare_begin(struct node *node, const struct pull *pull);
void compare_ask(struct node *node, struct pull *pull);
struct page_result compare_taken(struct node *node, struct pull *pull, const struct page *page);

#endif
