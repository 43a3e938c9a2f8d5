// SPDX-License-Identifier: Apache-2.0
// Dots of earlier runs that only extra contexts and given-up fills know become known to all.
#ifndef NODE_CORE_REPAIR_ADOPT_H
#define NODE_CORE_REPAIR_ADOPT_H

#include "node/core/shard/repair_state.h"

void adopt_look(struct node *node, const struct own_copy *own); // before each round of offers
bool adopt_wanted(const struct node *node, const struct own_copy *own);
void adopt_some(struct node *node, struct own_copy *own); // when all are well

// Enters dots as writes without a version: so many of them as a clock and a dot log may take.
int dots_adopt(struct node *node, const uint8_t *tree_key, struct clock *dead);

#endif
