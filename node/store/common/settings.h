// SPDX-License-Identifier: Apache-2.0
// What the driver tells the store when it opens it; see engine.h.
#ifndef NODE_STORE_COMMON_SETTINGS_H
#define NODE_STORE_COMMON_SETTINGS_H

#include "node/data/key.h"
#include "node/data/object.h"

struct store_settings {
    uint64_t actor;       // fresh and random at every start, not 0 (engine_open_directory draws it)
    uint32_t salt;        // of the log's groups: the same, and told to nobody
    uint32_t interval_ms; // 0: mode sync; else an apply is durable when written, synced this often
    uint64_t segment_bytes;  // size of a log segment, at least twice the largest record
    uint64_t memtable_bytes; // starts a checkpoint; two memtables at most
    uint32_t memtable_keys;  // the same, in keys
    uint64_t step_bytes;     // that one transaction of a large checkpoint writes
    uint64_t dot_log_bytes;  // budget of the dot log, all shards; beyond it the oldest dots go
    uint64_t tally_bytes;    // budget of the counts of large groups (write/tallies.h)
    uint64_t expiry_bytes;   // budget of the queues of expiring keys (memory/timetable.h)
    uint32_t rank_members;   // that a rank reads if it cannot use memory alone; or a gap omits
    uint32_t strip_runs_max; // in the clock of an incomplete replica whose records are stripped
    uint32_t runs_shift;     // see store_runs_limit; only the simulator and tests set it
    uint32_t spared_shift;   // the part of it that does not apply to limits that refuse a change
    uint64_t map_bytes;      // LMDB: size of the map at first
    uint64_t ballast_bytes;  // reserve for a full disk: both memtables fit into it
    uint32_t retry_ms;       // how often a full disk is tried again
    uint32_t recount_ms;     // the period of the scrub and of other background passes
    bool indexed;            // has an index of names (index.h)
    int index_folder;        // for its files; -1: it goes with the process
    bool index_no_sync;      // tests only
    uint32_t sum_pieces;     // in which sums.h keeps its blocks, a power of two up to 256
    uint32_t chunk_blocks;   // the most blocks in a chunk of such a piece; at least 4
    uint64_t feed_bytes;     // bound of the change log; 0: there is none
    struct feed_files *feed_files; // its files, which outlive the store; NULL only without one

    bool compresses;
    bool compresses_all; // simulations only: even where it does not pay, because values are small
    uint32_t dictionary_bytes;
    uint64_t dictionary_age_ms; // at which dictionaries are replaced; 0: none are built
    uint64_t wall_ms;           // at startup (engine_open_directory sets it)

    // For simulations: is told of each delta that was appended to the log. NULL: nobody is.
    void (*watch)(void *data, const struct key *key, const struct delta *delta);
    void *watch_data;
    uint64_t reclaim_bytes; // the least gain for an automatic compaction; 0: there is none
};

enum { LOG_MEMTABLES = 4 }; // a log as long as so many memtables calls for a checkpoint

struct engine_place {
    const char *path; // the data directory; made if its parent exists
    void (*wake)(
        void *data); // called from another thread when store_poll or store_turn_end should be
    void *wake_data;
    bool rebuild;  // what there is is set aside first, and only the identity stays
    uint64_t node; // the id to have, setting aside the data of another; 0: the stored or a new one
    bool no_sync;  // tests only: skips every fdatasync, so that they need not wait for a disk
};

#endif
