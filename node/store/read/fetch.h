// SPDX-License-Identifier: Apache-2.0
// Loads the pages that a read will need. Each function returns a ticket (tree/cache.h), or 0 if the
// read will not wait for the disk.
#ifndef NODE_STORE_READ_FETCH_H
#define NODE_STORE_READ_FETCH_H

#include "node/data/pacing/passes.h"
#include "node/store/memory/state.h"

// For object_find. *out_bytes is as in store_fetch_key.
uint64_t fetch_object(struct store *store, const uint8_t tree_key[TREE_KEY_SIZE],
                      size_t *out_bytes);

// For object_find and presence_check.
uint64_t fetch_object_proven(struct store *store, const uint8_t tree_key[TREE_KEY_SIZE],
                             size_t *out_bytes);

// For a walk over the first records of a range, and over the blocks that they lie in. If
// `bytes_max` is 0, the walk reads only keys.
uint64_t fetch_range(struct store *store, const struct key_range *range, uint32_t items_max,
                     size_t bytes_max);

// For a walk that reads values and verifies no blocks.
uint64_t fetch_records(struct store *store, const struct key_range *range, uint32_t items_max);

enum { PASS_BYTES_MAX = 4 << 20 }; // of the values in one step

// As fetch_range, for a step of a background job and within its limits. Returns false if the step
// must be left to a later turn.
bool fetch_step(struct store *store, struct pass_reads *reads, const struct key_range *range,
                uint32_t items_max, size_t bytes_max);

// Loads the pages of these keys in parallel, and blocks until they have arrived.
void fetch_keys_now(struct store *store, const struct key *keys, size_t count);

// Starts the fetches of this turn.
void fetch_turn_end(struct store *store);

#endif
