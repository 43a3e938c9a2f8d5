// SPDX-License-Identifier: Apache-2.0
// What is durable here is offered to the other replicas; what they offer is stored.
#ifndef NODE_CORE_REPAIR_OFFER_H
#define NODE_CORE_REPAIR_OFFER_H

#include "node/core/runtime/machine.h"

void repair_durable(struct node *node); // WAIT_OFFER is over
void offers_turn(struct node *node);
void offers_greet(struct node *node, uint64_t to); // with nothing but what we have met of it
void offers_taken(struct node *node, uint64_t from, const struct offers *offers);

// Tells this region that a slow fetch across the WAN is in progress, so that no node repeats it.
void offers_report_fetch(struct node *node);

#endif
