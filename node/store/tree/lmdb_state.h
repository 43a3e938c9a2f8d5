// SPDX-License-Identifier: Apache-2.0
// The state that tree_lmdb.c and lmdb_read.c share.
#ifndef NODE_STORE_TREE_LMDB_STATE_H
#define NODE_STORE_TREE_LMDB_STATE_H

#include "base/err.h"
#include "node/store/common/worker.h"
#include "node/store/tree/lmdb_ahead.h"
#include "node/store/tree/lmdb_copy.h"
#include "node/store/tree/lmdb_fault.h"
#include "node/store/tree/lmdb_guard.h"

// An environment that the thread closes.
struct old {
    struct work work; // first: the work is the environment's end
    struct lmdb_env env;
};

struct tree_lmdb {
    struct tree tree;
    char *path;
    unsigned flags;       // of LMDB
    size_t aligned_bytes; // pages of so many bytes begin at multiples of that in memory; 0: do not
    struct lmdb_env env;
    // The loop's.
    MDB_txn *read; // NULL: none made yet
    bool reading;  // it is live
    MDB_cursor *cursors[TREE_TABLES];
    bool cursor_live[TREE_TABLES];
    uint8_t missed[TREE_KEY_SIZE]; // the last object that was not found in this turn; 0: none
    uint8_t sought[TREE_KEY_SIZE]; // the last object that was looked up
    uint8_t passed[TREE_KEY_SIZE]; // no object lies between this key and `current`
    MDB_val current[2];            // the key and value at the cursor of objects; no key: unknown
    struct lmdb_ahead ahead;       // of objects; without places: pages are not aligned
    // The thread's.
    MDB_txn *write;
    uint64_t put_bytes;                // by it
    uint8_t prefetched[TREE_KEY_SIZE]; // its keys ascend, and those below this need no prefetch
    uint64_t disk_reads;               // a count that changes when the thread reads the disk
    uint64_t cached_keys;              // that were offered for prefetching since it last changed
    struct lmdb_guard guard;
    struct lmdb_seal seal;            // of the last commit of this life
    MDB_cursor *writers[TREE_TABLES]; // at the last change; NULL: none yet
    struct lmdb_copy copying;
    struct lmdb_env copy; // made by a job, until it is adopted
    int copy_err;         // it has its place, but perhaps not durably
    struct workers workers;
    struct work work;     // that it is given:
    struct tree_job *job; // until it is polled
    struct old old;
    bool is_partial;             // when the job was submitted, the file was not fully cached
    struct buffer retained;      // see lmdb_retain.h
    struct key_range read_ahead; // the keys whose leaves the last read-ahead has requested
};

static inline struct tree_lmdb *lmdb_of(struct tree *tree)
{
    return (struct tree_lmdb *)tree;
}

static inline int lmdb_err(const struct tree_lmdb *lmdb, int code)
{
    int err = lmdb_env_err(&lmdb->env, code);

    if (err == ERR_DAMAGED)
        lmdb_fault_end(lmdb->path, mdb_strerror(code), LMDB_FAULT_NOWHERE);
    return err;
}

#endif
