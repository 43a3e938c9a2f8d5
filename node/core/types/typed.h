// SPDX-License-Identifier: Apache-2.0
// Requests for typed buckets (data/group.h).
#ifndef NODE_CORE_TYPES_TYPED_H
#define NODE_CORE_TYPES_TYPED_H

#include "node/core/runtime/machine.h"

// 0, or why the request is refused. For requests of clients and of nodes alike.
int typed_refusal(struct node *node, const struct request *request, const char **out_text);

void typed_new(struct node *node);
void typed_done(struct node *node);

#endif
