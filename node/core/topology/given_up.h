// SPDX-License-Identifier: Apache-2.0
// The changes of the topology that finish an accepted loss (given_up_record in api.h). The node
// takes them by itself, because the operator's command can be interrupted.
#ifndef NODE_CORE_TOPOLOGY_GIVEN_UP_H
#define NODE_CORE_TOPOLOGY_GIVEN_UP_H

#include "node/core/runtime/machine.h"

void given_up_load(struct node *node);

// Adds the steps that are due to a report for the proposer.
void given_up_steps_add(struct node *node, struct buffer *steps);

#endif
