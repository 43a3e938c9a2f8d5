// SPDX-License-Identifier: Apache-2.0
// Decides up to which time each replica may sweep expired Redis records.
#ifndef NODE_CORE_PRUNE_HORIZON_H
#define NODE_CORE_PRUNE_HORIZON_H

#include "node/core/runtime/machine.h"

// Advances the horizons and passes them to the store. Call it before each round of the sweep.
void horizons_advance(struct node *node, struct retention_waiver waiver);

// No sweep of this replica's data has used a later horizon.
uint64_t horizon_swept_ms(struct node *node, uint32_t shard);

#endif
