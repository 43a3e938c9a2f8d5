// SPDX-License-Identifier: Apache-2.0
// Looks at what a transaction of LMDB is about to change, before it does. LMDB copies a page before
// it changes it, so that the pages of the last commit are there to be looked at until the next one;
// and each page that a transaction changes is either one of those or was made by itself.
//
// Of each page the first change is paid for, some 100 ns beside the microseconds that LMDB takes.
#ifndef NODE_STORE_TREE_LMDB_GUARD_H
#define NODE_STORE_TREE_LMDB_GUARD_H

#include "node/store/tree/lmdb_commit.h"
#include "node/store/tree/lmdb_env.h"

enum { LMDB_GUARD_RECENT = 64 };

// The pages of the last commit from a root to a leaf.
struct lmdb_path {
    uint64_t pages[LMDB_DEPTH_MAX]; // 0: none yet
    uint16_t at[LMDB_DEPTH_MAX];    // in each branch, the index of the next page
};

// The way to the leaf that the last key looked at belongs to.
struct lmdb_route {
    struct lmdb_table table;
    struct lmdb_path path;
    struct slice from, below;  // keys of the leaf; empty: no such bound
    bool beside;               // its current neighbours have been validated
    bool is_put_safe;          // so has every leaf that a put of its keys can reach
    bool is_inline;            // the leaf is known to have no large value
    bool has_merged;           // the transaction has merged leaves of this table
    uint64_t leaves;           // their number before the last change, if that could merge; else 0
    struct slice removed_from; // the greatest `from` of any removal
    struct lmdb_path ends[2];  // the first and last leaf that were validated as neighbours
};

struct lmdb_guard {
    struct lmdb_commit commit; // the last one
    struct lmdb_route routes[TREE_TABLES];
    uint64_t opened;                    // pages on the ways to keys: LMDB copies each
    struct lmdb_flaw flaw;              // of the call that returned ERR_DAMAGED
    uint64_t released;                  // pages of large values that were replaced or removed
    uint64_t recent[LMDB_GUARD_RECENT]; // a cache of validated page numbers
    MDB_txn *write;
    const MDB_dbi *tables;
    uintptr_t map; // the address of LMDB's own mapping of the file
};

// Estimates the bytes that the transaction has written, given the commit that it made.
uint64_t lmdb_guard_written(const struct lmdb_guard *guard, const struct lmdb_commit *commit,
                            const char *const names[TREE_TABLES]);

// Gives the guard the transaction, after lmdb_guard_begin. Removals require this.
void lmdb_guard_attach(struct lmdb_guard *guard, const struct lmdb_env *env, MDB_txn *write);

// The others return 0 or ERR_DAMAGED.

// At the beginning of a transaction; the tables have these names.
int lmdb_guard_begin(struct lmdb_guard *guard, const uint8_t *bytes, uint64_t size,
                     const char *const names[TREE_TABLES]);

// Before a key is put.
int lmdb_guard_put(struct lmdb_guard *guard, enum tree_table table, struct slice key);

// Before a key that is there is removed: pages that grow empty are merged with those beside them.
int lmdb_guard_remove(struct lmdb_guard *guard, enum tree_table table, struct slice key);

// The same for an object, given the key that LMDB's cursor has returned. If the leaf stays full
// enough, this does not read its neighbours, and the route's `beside` stays false. The caller must
// then close its cursor, which LMDB may have moved to one of them.
int lmdb_guard_remove_object(struct lmdb_guard *guard, struct slice key);

#endif
