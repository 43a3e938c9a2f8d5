// SPDX-License-Identifier: Apache-2.0
// The members' wall clocks, and the time that follows from them.
#ifndef NODE_CORE_TIME_CLOCKS_H
#define NODE_CORE_TIME_CLOCKS_H

#include "node/core/runtime/machine.h"

void clocks_new(struct node *node);
void clocks_done(struct node *node);
void clocks_step(struct node *node, const struct event *event); // first in each step
void clocks_judge(struct node *node);

// Takes the time that a message states, before anything else sees that message.
void clocks_compare(struct node *node, uint64_t from, uint64_t sent_ms);

void clocks_linked(struct node *node, struct peer *peer);
void clocks_asked(struct node *node, uint64_t from, const struct message *message);
void clocks_answered(struct node *node, uint64_t from, const struct message *message);

void clocks_upkeep(struct node *node);

#endif
