// SPDX-License-Identifier: Apache-2.0
// Decides when to return disk space:
//
//     a quarter of the data is deleted           ─▶ a checkpoint at low load, to free its pages
//     the pages in use fall to half their peak   ─▶ a compaction
//     a settled file is an eighth above its need ─▶ a compaction, which packs the leaves
//     the log is long and writing has stopped    ─▶ a checkpoint, which releases its segments
//
// A store has settled when its amount of data is steady. Packing a growing store would be wasted,
// because new keys split full pages. Free pages count as a gain only while the store is also quiet,
// because checkpoints need them and would grow the file again.
//
// Compactions spend a budget, which gains a quarter of the bytes written to the log and the data
// file. A quiet store may overdraw it by one compaction, because a load alone often earns less.
#ifndef NODE_STORE_CHECKPOINT_RECLAIM_H
#define NODE_STORE_CHECKPOINT_RECLAIM_H

#include <stdint.h>

#define RECLAIM_NAME "reclaim" // the meta record of the budget: i64 bytes

struct store;

// Restores the budget at startup, so that a restart does not cancel a debt.
void reclaim_load(struct store *store, int64_t budget);

// When reclaim_turn has something to do; UINT64_MAX: never.
uint64_t reclaim_due(const struct store *store);

// Between turns.
void reclaim_turn(struct store *store);

#endif
