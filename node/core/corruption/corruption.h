// SPDX-License-Identifier: Apache-2.0
// The events of recovery from corruption.
#ifndef NODE_CORE_CORRUPTION_CORRUPTION_H
#define NODE_CORE_CORRUPTION_CORRUPTION_H

#include "node/core/runtime/machine.h"

void corruption_new(struct node *node);
void corruption_done(struct node *node);

// See struct replica_listener.
void corruption_dropped(struct node *node, uint32_t shard);
void corruption_renewed(struct node *node, bool is_resized);

void corruption_turn(struct node *node);
bool corruption_is_busy(const struct node *node); // the next turn should come soon
bool corruption_is_due(const struct node *node);  // damaged_continue should be called at once

#endif
