// SPDX-License-Identifier: Apache-2.0
// The interface of repair for other subsystems.
#ifndef NODE_CORE_REPAIR_API_H
#define NODE_CORE_REPAIR_API_H

#include "node/core/runtime/machine.h"

// ---- backlog.c ----------------------------------------------------------------------------------

// `status` has the store's totals already.
void repair_status(struct node *node, struct status *status);

// ---- damaged.c ----------------------------------------------------------------------------------

// Starts to rebuild the first corrupt records of a group, without waiting for the next turn. For a
// delete, it also removes those that no replica can read.
void damaged_rebuild_group(struct node *node, uint64_t low, bool is_for_delete);

// ---- pull.c -------------------------------------------------------------------------------------

// The part of node->memory that is charged for pages that wait for room in the store.
size_t repair_memory(const struct node *node);

// ---- rebuild.c ----------------------------------------------------------------------------------

// The id of the operation that rebuilds the key, a running one or a new one; 0 when no rebuild is
// possible now.
uint64_t rebuild_start(struct node *node, const struct key *key);

// The same for a delete without a context, which also removes a key that no replica can read.
uint64_t rebuild_for_delete(struct node *node, const struct key *key);

// Loads what a SYNC, SYNCED, FILL or FILLED will read; see store_fetch_key.
uint64_t repair_fetch(struct node *node, uint64_t from, const struct message *message);

// ---- repair.c -----------------------------------------------------------------------------------

// Whether periodic walks over all shards may be left out for now. A node with many shards rests for
// up to 3.5 s at a time, while nothing has happened for ten seconds.
bool repair_is_resting(const struct node *node);

#endif
