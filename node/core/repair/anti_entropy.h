// SPDX-License-Identifier: Apache-2.0
// The events of the anti-entropy coordinator.
#ifndef NODE_CORE_REPAIR_ANTI_ENTROPY_H
#define NODE_CORE_REPAIR_ANTI_ENTROPY_H

#include "node/core/runtime/machine.h"

struct pull;

void anti_entropy_begin(struct node *node);        // fills the free slots with new pulls
void anti_entropy_begin_urgent(struct node *node); // only with those that requests wait for
void anti_entropy_continue(struct node *node);     // retries and times out the running pulls
void anti_entropy_answered(struct node *node, uint64_t from, const struct message *answer);
void anti_entropy_link_down(struct node *node, uint64_t peer);

// Frees a slot in any state, and records no outcome.
void pull_release(struct node *node, struct pull *pull);

#endif
