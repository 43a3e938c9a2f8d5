// SPDX-License-Identifier: Apache-2.0
// A checkpoint brings the tree up to a log position: in one sorted, synced transaction, or where
// that would be large in steps (checkpoint_job.h). Each is a job that is running or waiting:
//
//     idle ─▶ frozen ─(log synced up to it)─▶ running ─▶ idle
//                                              ▲  │ map full: grown; disk full: ballast released
//                                   (retry_ms) │  ▼
//                                             waiting (for room on the disk)
//
// The tree never gets ahead of what the log has on stable storage.
#ifndef NODE_STORE_CHECKPOINT_CHECKPOINT_H
#define NODE_STORE_CHECKPOINT_CHECKPOINT_H

#include <stdbool.h>
#include <stdint.h>

struct store;

// Creates and frees the state of this subsystem.
void checkpoint_state_init(struct store *store);
void checkpoint_state_done(struct store *store);

// Freezes the memtable and gathers the rest. The state is idle.
void checkpoint_freeze(struct store *store);

// One move of the state machine, between turns (no tree slice is in use): first what the job has
// done, then whether another one begins. ERR_IO for ever.
int checkpoint_poll(struct store *store, uint64_t now_ms);
void checkpoint_begin(struct store *store);

// Moves a memtable of spooled objects into the data file, at a start and before the replay. The
// spool stays, so a crash does no harm. After an error, the memtable is unchanged.
int checkpoint_place_spooled(struct store *store);

// Tells the running one how much time it has, or that it has none. It begins with none.
void checkpoint_spread(struct store *store);
void checkpoint_hurry(struct store *store);

// Whether the tree lacks anything at all.
bool checkpoint_is_behind(const struct store *store);

// True when a checkpoint should begin.
bool checkpoint_due(const struct store *store);

// The log position that must be synced before the current checkpoint runs.
uint64_t checkpoint_position(const struct store *store);

// When a checkpoint that waits for disk space is tried again; UINT64_MAX: none waits.
uint64_t checkpoint_retry_due(const struct store *store);

// The store is closing. No checkpoint begins by itself any more, and a large one ends once its
// spool is committed.
void checkpoint_stop(struct store *store);

// The following checkpoints mark the store as cleanly closed.
void checkpoint_mark_clean(struct store *store);

#endif
