// SPDX-License-Identifier: Apache-2.0
// The private state of this subsystem.
#ifndef NODE_STORE_CHECKPOINT_CHECKPOINTER_H
#define NODE_STORE_CHECKPOINT_CHECKPOINTER_H

#include "node/data/compaction.h"
#include "node/data/pacing/passes.h"
#include "node/store/checkpoint/compressor.h"
#include "node/store/index/index.h"
#include "node/store/memory/state.h"
#include "node/store/read/sums.h"

enum checkpoint_step {
    STEP_WHOLE,   // all at once
    STEP_HEAD,    // all but the objects, which are spooled
    STEP_OBJECTS, // some of those
    STEP_TIDY,    // spools are removed
};

struct checkpoint_dot {
    uint8_t key[DOT_KEY_SIZE];
    uint8_t tree_key[TREE_KEY_SIZE];
};

// All that the job writes, gathered when the memtable is frozen; from then on only the job touches
// it.
struct checkpoint_load {
    struct memtable_order *objects;
    size_t object_count;
    size_t from, to;    // of those: what the job under way puts in their places; it sets `to`
    struct spool spool; // that it writes
    struct checkpoint_dot *dots;
    size_t dot_count;
    struct buffer gone;            // keys of dots that are no longer in the dot log
    struct checkpoint_void *voids; // shards to be purged first
    size_t void_count;
    struct buffer records; // of clocks and meta, and the tail of the dot log: see load_begin
    struct compressor compressor;
    struct sums_load sums;
    struct index_load index;
    struct feed_log *feed;
    size_t size_at; // in `records`: of the last one, see load_begin
    size_t record_at;
    uint64_t position;
    bool prefetches;       // the data file is not fully cached
    size_t prefetched;     // objects whose pages have been requested
    bool is_part;          // of a spool, which the position must continue to name
    bool is_tidy;          // STEP_TIDY found room for its transactions
    uint64_t needs_synced; // the position, or the end of the erasures that were logged again
};

struct checkpoint {
    struct tree_job job; // first: the job is the checkpoint
    struct tree *tree;
    struct sums *sums; // NULL: the number of shards was not known yet
    enum checkpoint_step step;
    struct spread spread;
    struct checkpoint_load load;
    uint64_t retry_at_ms;
    uint32_t done;     // changes whenever the job has advanced
    bool urgent;       // the running one was requested
    bool clean;        // the next one marks a clean end
    bool tight;        // of the running one: there is little room, see pages_free
    bool is_stopping;  // see checkpoint_stop
    uint64_t ended_ms; // of the previous one
};

// See purge.h.
struct purge {
    bool may_slice;
    bool is_unfinished; // after the current checkpoint, if there is one
    bool is_reported;   // as running
};

enum compact_phase {
    COMPACT_NONE,
    COMPACT_WANTED,
    COMPACT_COPYING,
};

struct compact {
    struct tree_job job; // first: the job is the compaction
    struct tree *tree;
    enum compact_phase phase;
    bool is_first;     // of the steps
    bool rests;        // after this step, because no checkpoint waits
    bool is_automatic; // no operator has asked for it
    uint64_t position; // the tree shall have everything up to here before
    uint64_t live;     // bytes in use when the copy began
    uint64_t asked_ms;
    struct compaction reported;
    struct compaction ended;  // for store_compaction_take; idle: there is nothing to take
    uint64_t spare_bytes;     // see tree.copy_spare_bytes
    uint64_t written, copied; // the tree's counters when it was requested
    uint64_t forced;          // the cost of the checkpoints that it has waited for
    bool wants_survey;        // until that has ended; meanwhile only its job touches `slack`
    uint64_t slack;           // the result of the last survey
};

enum { RECLAIM_BUDGET_SHARE = 4 };

struct reclaim_period {
    uint64_t end_ms;
    uint64_t weight, position; // the amount of data and the end of the log when it began
    bool is_settled;           // in the previous period; cleared when packing has been considered
    bool is_quiet;             // the previous period had hardly any writes
};

// See reclaim.h.
struct reclaim {
    uint64_t due_ms;
    uint64_t checkpoints;   // at the last look; each one causes a look
    uint64_t weight;        // the most data seen since the last checkpoint for deletes
    uint64_t busy_until_ms; // no such checkpoint starts before this
    uint64_t peak;          // the most bytes in use in this data file; 0: not known yet
    uint64_t retry_at_ms;   // no compaction starts before this
    uint64_t position;      // the end of the log at the last look
    uint32_t idle_looks;    // since that last moved
    int64_t budget;         // bytes that compactions may write; negative: a debt
    bool is_unsaved;        // no checkpoint has stored the last charge yet
    uint64_t earned;        // the budget's share of all writes, at the last look
    uint64_t survey_at;     // the tree's written_bytes at which the last survey is outdated
    struct reclaim_period period;
};

enum relax_state {
    RELAX_IDLE,     // there is nothing to give back
    RELAX_WATCHING, // whether writing has stopped
    RELAX_GIVING,
};

struct relax {
    enum relax_state state;
    bool reopens;      // a large transaction has been made
    uint64_t trimmed;  // position of the log when its spare segments last went
    uint64_t due_ms;   // when to look next, unless idle
    uint32_t keys;     // in the memtable at the last look
    uint64_t position; // of the log then
};

// See compression.h. Sets of dictionary slots are bit masks.
struct compression {
    bool is_enabled; // the data file may have compressed records
    bool is_behind;
    uint64_t opened_ms; // store->now_ms at settings.wall_ms
    uint64_t verify_ms; // when to check the dictionaries next
    uint32_t corrupt;   // dictionaries with a corrupt copy
    uint32_t retired;   // dictionaries that compress no further records
    uint64_t train_after_bytes;
    uint64_t recent_in, recent_out; // decaying sums of record sizes, before and after compression

    // The pass.
    bool is_rewriting;
    bool is_concluding; // it had ended when the present checkpoint was frozen
    bool wants_compaction;
    struct key_range left;
    uint64_t step_ms;
    uint64_t batch_bytes;     // copied to the active memtable
    uint64_t converted_bytes; // of all copied records that were not compressed
    struct pass_reads reads;
};

struct checkpointer {
    struct compression compression;
    struct checkpoint checkpoint;
    struct compact compact;
    struct reclaim reclaim;
    struct relax relax;
    struct purge purge;
};

#endif
