// SPDX-License-Identifier: Apache-2.0
// What the halves of shards hold is counted while nobody asks, a few records each time.
#ifndef NODE_STORE_READ_COUNT_H
#define NODE_STORE_READ_COUNT_H

#include "node/data/pacing/passes.h"
#include "node/store/memory/replica.h"

struct store;

// The shards have doubled: counting starts again.
void count_restart(struct store *store);

void count_turn(struct store *store); // one step if it is due, within the turn
uint64_t count_due(const struct store *store);

// Counts a shard's objects anew at once, after damage made the running counts wrong.
void shard_recount(struct store *store, uint32_t shard);

// The same in the background, which also verifies blocks. Digests are not compared meanwhile.
// Returns false and does nothing if the shard is cached or small enough to be read at once.
bool shard_recount_later(struct store *store, uint32_t shard);

// Where a change of the key counts as well, when it has been counted already; else NULL.
struct replica *count_of_key(struct store *store, const uint8_t tree_key[TREE_KEY_SIZE]);

// Begins the schedule of a pass that reads every record.
void count_begin_pass(struct store *store, enum pass_kind kind);

#endif
