// SPDX-License-Identifier: Apache-2.0
// The private state of this subsystem.
#ifndef NODE_STORE_WRITE_WRITE_STATE_H
#define NODE_STORE_WRITE_WRITE_STATE_H

#include "node/store/common/key_set.h"
#include "node/store/write/tallies.h"

struct write_state {
    struct tallies tallies;
    uint32_t borders;       // of shards, at which no block of sums goes on; see split.h
    uint64_t strip_changes; // as of the last whole pass over TREE_RESTS
    bool strip_again;       // TREE_RESTS has changed since it began
    uint8_t strip_at[TREE_KEY_SIZE];
    bool strip_under_way;
    bool rests_empty; // TREE_RESTS was seen empty, and no checkpoint since
    uint8_t sweep_at[TREE_KEY_SIZE];
    uint32_t sweep_misses;       // consecutive calls that found the next records uncached
    struct store_lapsed *lapsed; // newest first
    size_t lapsed_bytes;         // of their values
    struct arena lapsed_arena;
    struct key_set provisional;
    bool has_placeholders; // so the cluster is finalized, and the change log may have new kinds
};

#endif
