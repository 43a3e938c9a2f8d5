// SPDX-License-Identifier: Apache-2.0
// Decides up to which time each replica may sweep expired Redis records.
#ifndef NODE_CORE_PRUNE_HORIZON_H
#define NODE_CORE_PRUNE_HORIZON_H

#include "node/core/runtime/machine.h"

// Advances the horizons and passes them to the store. Call it before each round of the sweep.
void horizons_advance(struct node *node);

#endif
