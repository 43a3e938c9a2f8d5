// SPDX-License-Identifier: Apache-2.0
// Lets a request rebuild the corrupt records that it meets.
#ifndef NODE_CORE_CORRUPTION_API_H
#define NODE_CORE_CORRUPTION_API_H

#include "node/core/runtime/machine.h"

// Starts to rebuild the first corrupt records of a group, without waiting for the next turn. For a
// delete, it also removes those that no replica can read.
void damaged_rebuild_group(struct node *node, uint64_t low, bool is_for_delete);

// The id of the operation that rebuilds the key, a running one or a new one; 0 when no rebuild is
// possible now.
uint64_t rebuild_start(struct node *node, const struct key *key);

// The same for a delete without a context, which also removes a key that no replica can read.
uint64_t rebuild_for_delete(struct node *node, const struct key *key);

#endif
