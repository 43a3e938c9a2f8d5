// SPDX-License-Identifier: Apache-2.0
// The reasons for which the read before a Redis DEL or FLUSHDB pauses and starts again.
#ifndef NODE_CORE_PAGE_REMOVAL_H
#define NODE_CORE_PAGE_REMOVAL_H

#include "node/core/read/get.h"

// Pauses or fails the read, and returns true, if its merged `reply` may lack a record that only a
// minority has erased (types/erased.c).
bool removal_awaits_majority(struct node *node, struct get *get, const struct reply *reply);

// The `diffed` hook. Ends the wait for an owner's dots if none has erased a record of the key.
void removal_diffed(struct node *node, struct get *get, const struct message *message);

// The `retries` hook. Rebuilds the key's corrupt records, or drops those that no replica can read.
bool removal_awaits_rebuild(struct node *node, struct get *get);

#endif
