// SPDX-License-Identifier: Apache-2.0
// The change log: for each apply that adds dots, the dots and the name of the key. The change feed
// reads it with store_changes. Nothing else depends on it, so any part of it may be lost.
//
//     apply ─▶ open segment ─▶ closed segments in memory ─▶ checkpoint ─▶ files ─▶ trimmed
//
// A checkpoint writes the segments before it moves the data file's position, and replay of the
// write-ahead log restores the entries after that position.
#ifndef NODE_STORE_FEED_FEED_LOG_H
#define NODE_STORE_FEED_FEED_LOG_H

#include "node/core/store.h"

struct feed_log;
struct store;

void feed_log_init(struct store *store);
void feed_log_done(struct store *store);

// Finds the files. The data file's position is known, and replay has not begun.
void feed_log_open(struct store *store);

// The record that ends at this position has added these dots to the key's shard. `named` is the
// entry's kind if the key has a name.
void feed_log_note(struct store *store, const struct key *key, const struct clock *dots,
                   uint64_t position, enum store_change_kind named);

// The shard's clock is about to take this fold.
void feed_log_note_fold(struct store *store, uint32_t shard, struct run fold, uint64_t position);

// Whether the segments in memory call for a checkpoint.
bool feed_log_presses(const struct store *store);

// The steps of a checkpoint: when it freezes, in its job, and after the job. The last two may be
// repeated.
struct feed_log *feed_log_gather(struct store *store);
void feed_log_write(struct feed_log *log);
void feed_log_written(struct store *store);

// The disk is full: removes all files. No job is running.
void feed_log_yield(struct store *store);

// On disk and in memory.
uint64_t feed_log_bytes(const struct store *store);

#endif
