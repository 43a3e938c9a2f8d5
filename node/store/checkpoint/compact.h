// SPDX-License-Identifier: Apache-2.0
// A compaction: the tree copied into a file that is as small as can be.
//
//     none ─▶ wanted ─(checkpoint done)─▶ copying ─▶ none (done, or failed)
//
// The copy is made in steps, which take turns with checkpoints on the tree's thread. One step runs
// after each checkpoint, and further ones until the next checkpoint is due. A survey, which
// estimates what a compaction would gain, takes its turn in the same way.
#ifndef NODE_STORE_CHECKPOINT_COMPACT_H
#define NODE_STORE_CHECKPOINT_COMPACT_H

#include <stdint.h>

struct store;

// Starts a compaction that no operator has asked for. None may be running. It gives up when the
// disk has less than `spare_bytes` free.
void compact_start_automatic(struct store *store, uint64_t spare_bytes);

// One move of the state machine, between turns. ERR_IO for ever.
int compact_turn(struct store *store);

// Gives up the one that is wanted or copied, and waits for that. ERR_IO for ever.
int compact_stop(struct store *store);

// Tells a running copy to stop, without waiting.
void compact_cancel(struct store *store);

#endif
