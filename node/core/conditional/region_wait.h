// SPDX-License-Identifier: Apache-2.0
// Lets a program at `local` wait for its region's slow owners without delaying other programs.
#ifndef NODE_CORE_CONDITIONAL_REGION_WAIT_H
#define NODE_CORE_CONDITIONAL_REGION_WAIT_H

#include "node/core/conditional/batch.h"

// For a read or apply round that has its majority. Probes the late owners of the clients' regions,
// and relays to those that seem cut off. Returns whether the round should wait for them.
bool region_wait_in_round(struct node *node, struct batch *batch);

// The apply round of a part has ended, and another part follows.
void region_wait_note_part(const struct node *node, struct batch *batch);

// For a batch that is about to run its programs, or to report its commit. Moves the tasks that
// still need their region to a new batch of this form, and returns whether there were any.
bool region_wait_split(struct node *node, struct batch *batch);
extern const struct op_form region_wait_form;

#endif
