// SPDX-License-Identifier: Apache-2.0
// The private state of this subsystem.
#ifndef NODE_STORE_WRITE_WRITE_STATE_H
#define NODE_STORE_WRITE_WRITE_STATE_H

#include "node/data/pacing/passes.h"
#include "node/store/common/key_set.h"
#include "node/store/memory/expiry_queue.h"
#include "node/store/write/tallies.h"

struct sweep_round {
    struct sweep_status status;
    uint32_t shard;
    struct key_range run;            // the keys that the sweep is examining
    struct key_range left;           // of the shard, after the run
    bool is_survey;                  // the run is a whole shard
    bool uses_cells;                 // of this shard; its queues come next
    bool patrols;                    // instead of periodic surveys
    bool has_skipped;                // a shard that needs a survey, so the round is not complete
    uint64_t keys;                   // of the store, when the round began
    uint64_t surveyed;               // status.surveyed at that time
    uint64_t swept_ms[EXPIRY_KINDS]; // of the shards that it has passed
    uint64_t moved_ms;               // when it was last not waiting
    struct pass_reads reads;         // of surveys
};

struct sweep_patrol {
    uint8_t next[TREE_KEY_SIZE];
    uint64_t due_ms;
    struct pass_reads reads;
};

struct write_state {
    struct tallies tallies;
    uint32_t borders;       // of shards, at which no block of sums goes on; see split.h
    uint64_t strip_changes; // as of the last whole pass over TREE_RESTS
    bool strip_again;       // TREE_RESTS has changed since it began
    uint8_t strip_at[TREE_KEY_SIZE];
    bool strip_under_way;
    bool rests_empty; // TREE_RESTS was seen empty, and no checkpoint since
    struct sweep_round sweep;
    uint64_t retained_ms; // see store_retain
    struct retention_waiver waiver;
    struct expiry_budget queue_budget;
    struct store_lapsed *lapsed; // newest first
    size_t lapsed_bytes;         // of their values
    struct arena lapsed_arena;
    struct key_set provisional;
    bool has_placeholders; // so the change log may have their kinds of entries
    struct sweep_patrol patrol;
};

#endif
