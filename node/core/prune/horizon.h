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

// How many bytes of expired strings a quota ignores, because they may be retained. While a horizon
// cannot advance, not even a full disk removes them, so the quota must still limit them.
uint64_t horizons_discount_max(const struct node *node, uint64_t quota_bytes);

// No sweep of this replica's data has used a later horizon.
uint64_t horizon_swept_ms(struct node *node, uint32_t shard);

#endif
