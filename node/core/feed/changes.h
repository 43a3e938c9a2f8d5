// SPDX-License-Identifier: Apache-2.0
// The coordinator of a `changes` request.
#ifndef NODE_CORE_FEED_CHANGES_H
#define NODE_CORE_FEED_CHANGES_H

#include "node/core/runtime/machine.h"

void changes_request(struct node *node, const struct origin *origin, const struct request *request);

#endif
