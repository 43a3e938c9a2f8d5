// SPDX-License-Identifier: Apache-2.0
// Damaged keys are rebuilt without anybody asking for them. Of some not even the name is known.
#ifndef NODE_CORE_CORRUPTION_DAMAGED_H
#define NODE_CORE_CORRUPTION_DAMAGED_H

#include "node/core/runtime/machine.h"

void damaged_asked(struct node *node, uint64_t from, const struct message *message);
void damaged_named(struct node *node, uint64_t from, const struct message *message);
void damaged_turn(struct node *node);
void damaged_continue(struct node *node); // refills the window between turns

#endif
