// SPDX-License-Identifier: Apache-2.0
// Decides when to return disk space:
//
//     a quarter of the data is deleted        ─▶ a checkpoint, which frees its pages
//     the pages in use fall to half their peak ─▶ a compaction
//     the log is long and writing has stopped  ─▶ a checkpoint, which releases its segments
//
// Free pages alone do not start a compaction, because checkpoints need some and would grow the file
// again. A compaction therefore never copies more than was deleted before it.
#ifndef NODE_STORE_CHECKPOINT_RECLAIM_H
#define NODE_STORE_CHECKPOINT_RECLAIM_H

#include <stdint.h>

struct store;

// When reclaim_turn has something to do; UINT64_MAX: never.
uint64_t reclaim_due(const struct store *store);

// Between turns.
void reclaim_turn(struct store *store);

#endif
