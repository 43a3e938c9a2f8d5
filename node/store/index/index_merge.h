// SPDX-License-Identifier: Apache-2.0
// The names of the index between two bounds, in either direction, merged from its runs and from the
// notes of the memtables. A name only proposes a key: the key exists if its object does.
#ifndef NODE_STORE_INDEX_INDEX_MERGE_H
#define NODE_STORE_INDEX_INDEX_MERGE_H

#include "node/store/index/index_state.h"

struct index_span {
    struct slice after;  // exclusive
    struct slice before; // exclusive; empty: no upper bound
    bool reverse;
    bool skips_gaps; // it lies within one sorted set, and has both bounds
};

// It uses the cursors of the index, so only one can be in use, and only until the store changes.
struct index_merge {
    struct slice name; // the current one; empty at the end
    bool gone;         // the newest run that has the name marks it as deleted
    uint32_t gaps;     // that have been skipped
    // private
    struct store *store;
    struct arena *arena;
    struct index_span span;
    struct index_stretch *notes;
    size_t note_count;
    struct index_cursor *runs[INDEX_RUNS_MAX]; // the newest first
    size_t run_count;
    struct index_name copy;
};

// Move to the first name and to the next one. ERR_NOT_SERVING: the index is off or incomplete, or a
// run is corrupt; then the index is rebuilt.
int index_merge_begin(struct index_merge *merge, struct store *store, const struct index_span *span,
                      struct arena *arena);
int index_merge_next(struct index_merge *merge);

#endif
