// SPDX-License-Identifier: Apache-2.0
// While clients ask, the pages of fills are spread evenly over time. The bucket of the budget alone
// would let all that a tenth of a second allows go at once, and requests would queue behind it.
#ifndef NODE_CORE_SPACING_H
#define NODE_CORE_SPACING_H

#include "node/core/machine.h"

// When a page of this size has its turn, be it given or taken. Now, where nothing is spaced.
uint64_t spacing_turn(struct node *node, uint64_t bytes, uint64_t keys);

// The answer goes out at that time or later, when the log is durable up to the position.
void spacing_answer(struct node *node, uint64_t to, const struct message *answer, uint64_t position,
                    uint64_t due_us);

// spacing_tick is to be called at that time at the latest.
void spacing_wake(struct node *node, uint64_t due_us);

// Sends the answers that are due. Whether a time that was named for waking has come.
bool spacing_tick(struct node *node);
void spacing_done(struct node *node);

#endif
