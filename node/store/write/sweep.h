// SPDX-License-Identifier: Apache-2.0
// Versions that expired are dropped; when is the machine's to say (store_sweep).
#ifndef NODE_STORE_WRITE_SWEEP_H
#define NODE_STORE_WRITE_SWEEP_H

#include "node/store/memory/state.h"

// Drops the versions of one object that expired; its key is known by its hash only.
uint32_t expire_apply(struct store *store, const uint8_t tree_key[TREE_KEY_SIZE], uint64_t wall_ms,
                      uint64_t position);

// The memory of the expiry queues and of the counts of large groups, and how often it was full.
struct store_caches {
    uint64_t bytes;
    uint64_t overflows, coarsenings;
};

struct store_caches store_caches(const struct store *store);

#endif
