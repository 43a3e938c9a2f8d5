// SPDX-License-Identifier: Apache-2.0
// Decides up to which time each replica may sweep expired Redis records.
#ifndef NODE_CORE_PRUNE_HORIZON_H
#define NODE_CORE_PRUNE_HORIZON_H

#include "node/core/runtime/machine.h"

// Returns the strict Redis databases, as a set of bucket_database_bit. Those whose properties are
// still being read keep their bit from `before`.
typedef uint32_t strict_lookup(struct node *node, uint32_t before);

// Advances the horizons and passes them to the store. Call it before each round of the sweep.
void horizons_advance(struct node *node, strict_lookup *strict_databases);

// Whether the store may hold retained strings. Some of those that expired after the returned time
// would stay even on a nearly full disk.
bool horizons_may_retain(const struct node *node, uint64_t *out_releasable_ms);

// No sweep of this replica's data has used a later horizon.
uint64_t horizon_swept_ms(struct node *node, uint32_t shard);

#endif
