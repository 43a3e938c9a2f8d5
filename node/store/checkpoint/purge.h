// SPDX-License-Identifier: Apache-2.0
// Decides how much of the erased shards a checkpoint removes from the data file.
//
// Reading a large uncached shard takes minutes, in which the next memtable would fill. Each
// checkpoint therefore removes only a slice, and logs the erasure again after its own position, so
// that replay hides the remaining records. Replay would hide newer records
// too, so a shard that is in use again is purged at once.
#ifndef NODE_STORE_CHECKPOINT_PURGE_H
#define NODE_STORE_CHECKPOINT_PURGE_H

#include <stdint.h>

struct store;
struct checkpoint_load;

// Hides the records of unfinished purges, before the log is replayed: recovery would take a corrupt
// last erasure for a torn write. Returns the number of such shards.
uint32_t purge_load(struct store *store);

// Allows slices, which need an open log.
void purge_start(struct store *store);

// Fills in the voids of a checkpoint that is being frozen. May append to the log.
void purge_gather(struct store *store, struct checkpoint_load *load);

// The job has removed the voids.
void purge_adopt(struct store *store, struct checkpoint_load *load);

// When the next slice needs a checkpoint; UINT64_MAX if none is left or the tree is busy.
uint64_t purge_due(const struct store *store);

#endif
