// SPDX-License-Identifier: Apache-2.0
// Decides when dots are deferred, which core/store.h explains.
#ifndef NODE_STORE_WRITE_DEFER_H
#define NODE_STORE_WRITE_DEFER_H

#include "node/store/memory/state.h"

// Returns the delta, or a copy that `defers` if the older versions that it carries would scatter
// the shard clock. `runs` may be added by records that are admitted but not applied yet.
const struct delta *defer_carried(const struct store *store, const struct clock *clock,
                                  const struct delta *delta, uint32_t runs, struct arena *arena);

#endif
