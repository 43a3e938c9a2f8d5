// SPDX-License-Identifier: Apache-2.0
// Where requests enter.
#ifndef NODE_CORE_REQUEST_H
#define NODE_CORE_REQUEST_H

#include "node/core/runtime/machine.h"

// By a client: refused at once when he may not.
void request_asked(struct node *node, const struct origin *origin, const struct event *event);

// By a client who may, or forwarded by a peer who has looked.
void request_step(struct node *node, const struct origin *origin, const struct request *request);

// At the end of each step: what was parked and has been woken begins anew.
void requests_resume(struct node *node);

#endif
