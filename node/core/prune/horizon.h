// SPDX-License-Identifier: Apache-2.0
// Decides up to which time each replica may sweep expired Redis records.
#ifndef NODE_CORE_PRUNE_HORIZON_H
#define NODE_CORE_PRUNE_HORIZON_H

#include "node/core/runtime/machine.h"

// Advances the horizons and passes them to the store. Call it before each round of the sweep.
void horizons_advance(struct node *node);

// Whether an item that anti-entropy is about to apply has an increment that may have expired with a
// value or renewal that this replica has already swept. The increment has lost that deadline here,
// but not at a replica that has yet to sweep. The caller therefore replicates the result.
bool horizon_item_is_late(struct node *node, const struct key *key, const struct object *item);

#endif
