// SPDX-License-Identifier: Apache-2.0
// Compresses the records of one checkpoint, and builds new dictionaries from them. It runs inside
// the checkpoint's jobs; compression.h sets it up and takes over its results.
#ifndef NODE_STORE_CHECKPOINT_COMPRESSOR_H
#define NODE_STORE_CHECKPOINT_COMPRESSOR_H

#include "node/store/common/settings.h"
#include "node/store/memory/memtable.h"
#include "node/store/read/dictionaries.h"

struct compressor {
    const struct store_settings *settings; // NULL: records are written as they are
    const struct dictionaries *dictionaries;
    const struct dictionary *dictionary; // to compress with, or NULL
    uint32_t repairs;                    // slots whose copies are to be written again

    int new_slot;            // for a new dictionary; -1: none is wanted
    struct dictionary fresh; // its id and time are given; it has bytes once it is on disk
    bool has_trained;        // a dictionary was built, whether or not it was kept

    uint64_t bytes_in, bytes_out;      // of all records
    const struct memtable_order *last; // that compressor_apply has seen
    struct arena entries;
    struct buffer frame;
    struct ZSTD_CCtx_s *context;
    struct ZSTD_CDict_s *digested;
};

void compressor_done(struct compressor *compressor);

// A cheap test of an uncompressed body: its size suits, and it does not look random.
bool compressor_may_pay(const struct store_settings *settings, struct slice body);

// Repairs and adds dictionaries, outside a transaction. On a full disk it does without them.
// ERR_MAP_FULL (call it again), ERR_IO.
int compressor_prepare(struct compressor *compressor, struct tree *tree,
                       const struct memtable_order *objects, size_t count);

// If compression pays, points `object` to a compressed copy of its entry, which lives as long as
// the compressor. Objects must come in the order of their array, and may come again.
void compressor_apply(struct compressor *compressor, struct memtable_order *object);

#endif
