// SPDX-License-Identifier: Apache-2.0
// The requests of `cluster accept-loss`, which concern only the replicas of this node.
#ifndef NODE_CORE_ADMIN_LOSS_H
#define NODE_CORE_ADMIN_LOSS_H

#include "node/core/runtime/machine.h"

// Answers a `plan` request whose steps are LOSS_STEP.
void loss_request(struct node *node, const struct origin *origin, const struct request *request);

#endif
