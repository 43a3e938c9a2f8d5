// SPDX-License-Identifier: Apache-2.0
// Sends a fence (node/data/premise.h) to every shard.
#ifndef NODE_DYNAMO_OPERATIONS_FENCE_H
#define NODE_DYNAMO_OPERATIONS_FENCE_H

#include "node/dynamo/operations/operation.h"

typedef void fence_then(struct operation *op, void *what, int err);

// Calls `then` once, with ERR_UNAVAILABLE if some shard has not passed in time.
void fence_begin(struct operation *op, fence_then *then, void *what);

// Repeats the fences that have not passed, or fails them if the engine is ending.
void fences_resume(struct dynamo *dynamo);

#endif
