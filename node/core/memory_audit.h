// SPDX-License-Identifier: Apache-2.0
// Compares the state machine's memory account with its buffers. The simulator calls this.
#ifndef NODE_CORE_MEMORY_AUDIT_H
#define NODE_CORE_MEMORY_AUDIT_H

#include "node/core/node.h"

// Aborts if a request holds memory that it was not charged for, or if a charge has no owner.
// Call it between steps. It visits every operation.
void memory_audit(const struct node *node);

#endif
