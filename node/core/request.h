// SPDX-License-Identifier: Apache-2.0
// Where requests enter.
#ifndef NODE_CORE_REQUEST_H
#define NODE_CORE_REQUEST_H

#include "node/core/runtime/machine.h"

// Takes a client's request. Checks its permissions and causal context, and calls request_step.
void request_asked(struct node *node, const struct origin *origin, const struct event *event);

// Takes an authorized request, such as one that a peer has forwarded.
void request_step(struct node *node, const struct origin *origin, const struct request *request);

// Restarts the parked requests that this step has woken.
void requests_resume(struct node *node);

#endif
