// SPDX-License-Identifier: Apache-2.0
// The steps of a batch of Redis programs.
#ifndef NODE_CORE_CONDITIONAL_PROGRAMS_H
#define NODE_CORE_CONDITIONAL_PROGRAMS_H

#include "node/core/conditional/propose.h"

extern const struct batch_steps program_steps;

// Some parts may be decided, so their program must not run again. The tasks after it restart.
void programs_abandon_parts(struct node *node, struct batch *batch);

#endif
