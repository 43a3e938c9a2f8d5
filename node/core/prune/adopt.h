// SPDX-License-Identifier: Apache-2.0
// Dots of earlier runs that only extra contexts and given-up fills know become known to all.
#ifndef NODE_CORE_PRUNE_ADOPT_H
#define NODE_CORE_PRUNE_ADOPT_H

#include "node/core/shard/repair_state.h"

void adopt_look(struct node *node, struct own_copy *own); // before each round of offers
bool adopt_wanted(struct node *node, const struct own_copy *own);
void adopt_some(struct node *node, struct own_copy *own); // when all are well

#endif
