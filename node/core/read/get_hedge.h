// SPDX-License-Identifier: Apache-2.0
// Decides which replica a read asks when an answer is late. runtime/hedge.h explains the budget.
#ifndef NODE_CORE_READ_GET_HEDGE_H
#define NODE_CORE_READ_GET_HEDGE_H

#include "node/core/read/get_op.h"

// Sets the read's timer to the time within which nearly all answers arrive.
void hedge_schedule(struct node *node, struct poll *poll);

// Returns false, and sets the timer, if the awaited replicas are too distant to be late yet.
bool hedge_is_due(struct node *node, struct poll *poll);

// Asks the rank `next` if the budget allows, or fallback nodes if that is -1. `has_retried` is the
// result of ask_busy. If `recheck_us` is not 0, the timer keeps running at that interval even when
// no replica is left to ask. Returns whether the caller must settle the read.
bool hedge_read(struct node *node, struct get *get, int next, bool has_retried,
                uint64_t recheck_us);

// Pays for one more question because this one is late; false when that must wait.
bool get_pay_hedge(struct node *node, const struct op *op, uint64_t late);

// Sends a question that has been paid for.
void hedge_ask(struct node *node, struct get *get, uint32_t rank);

#endif
