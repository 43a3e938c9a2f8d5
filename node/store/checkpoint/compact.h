// SPDX-License-Identifier: Apache-2.0
// A compaction: the tree copied into a file that is as small as can be.
//
//     none ─▶ wanted ─(checkpoint done)─▶ copying ─▶ none (done, or failed)
//
// The copy is made in steps, which take turns with checkpoints on the tree's thread. One step runs
// after each checkpoint, and further ones until the next checkpoint is due.
#ifndef NODE_STORE_CHECKPOINT_COMPACT_H
#define NODE_STORE_CHECKPOINT_COMPACT_H

struct store;

// Starts a compaction that no operator has asked for. None may be running.
void compact_start_automatic(struct store *store);

// One move of the state machine, between turns. ERR_IO for ever.
int compact_turn(struct store *store);

// Gives up the one that is wanted or copied, and waits for that. ERR_IO for ever.
int compact_stop(struct store *store);

// Tells a running copy to stop, without waiting.
void compact_cancel(struct store *store);

#endif
