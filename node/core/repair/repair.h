// SPDX-License-Identifier: Apache-2.0
// The turn of repair, and its messages.
#ifndef NODE_CORE_REPAIR_REPAIR_H
#define NODE_CORE_REPAIR_REPAIR_H

#include "node/core/runtime/machine.h"

void repair_tick(struct node *node); // cheap before repair_deadline

uint64_t repair_deadline(const struct node *node);
void repair_message(struct node *node, uint64_t from, const struct message *message);
void repair_link(struct node *node, uint64_t peer, bool up); // what we may reach has changed

void repair_new(struct node *node);
void repair_done(struct node *node);

#endif
