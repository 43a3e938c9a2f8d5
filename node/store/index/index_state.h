// SPDX-License-Identifier: Apache-2.0
// The private state of this subsystem; index.h explains it.
#ifndef NODE_STORE_INDEX_INDEX_STATE_H
#define NODE_STORE_INDEX_INDEX_STATE_H

#include "node/store/index/index.h"
#include "node/store/index/index_gaps.h"
#include "node/store/index/index_job.h"
#include "node/store/index/index_map.h"

enum index_state {
    INDEX_OFF,  // not wanted
    INDEX_AWAY, // until it is time to make one
    INDEX_MADE, // some objects are not in it yet
    INDEX_WHOLE,
};

// A purge removes deleted names: a checkpoint writes the notes, then all runs are merged.
enum index_purge { PURGE_NONE, PURGE_WANTED, PURGE_NOTES, PURGE_FROZEN, PURGE_RUNS };

// See index_check.c.
struct index_check {
    bool is_wanted;
    bool is_running;
    uint64_t due_ms;
    struct key_range left;
};

// See expired.c.
enum { EXPIRED_GROUPS = 1024, EXPIRED_GAP_SETS = 8 };

struct expired_group {
    uint64_t id;       // see id_of
    uint64_t serial;   // 0: the entry is unused
    uint64_t ended_ms; // no member in its gaps expires later
    uint64_t digest;   // of its name, and of its register for that time
};

// The gaps of a replaced entry stay until they are evicted, but no read finds them.
struct index_expired {
    uint64_t serials;
    struct expired_group groups[EXPIRED_GROUPS];
    struct index_gaps gaps[EXPIRED_GAP_SETS];
};

struct index {
    enum index_state state;
    struct index_folder folder;
    struct index_runs runs;
    struct index_runs gone;    // to be removed
    uint64_t last;             // number of the newest run
    struct index_notes active; // of the memtables
    struct index_notes frozen;
    struct index_notes stale; // for the next run
    struct key_range left;    // of the objects that are still to be gathered
    struct index_notes part;
    uint64_t parts; // runs of those
    struct index_job job;
    struct workers workers;
    bool threaded;
    bool busy;   // with the job
    bool idle;   // whole, and nothing is to be done
    bool behind; // the tree does not tell of it yet
    uint64_t due_ms;
    uint64_t again_ms; // not to be made before
    enum index_purge purge;
    uint64_t purge_ms; // the next one does not begin before
    struct index_check check;
    struct index_cursor *cursors[INDEX_RUNS_MAX]; // heap; one for each run, kept between pages
    struct index_gaps gaps;
    struct index_maps maps;
    struct index_expired *expired; // NULL until a read has found a run of expired members
};

#endif
