// SPDX-License-Identifier: Apache-2.0
// A packed copy of an LMDB environment, made in steps while transactions change the original:
//
//     tables and keys, in order:  | copied; changes are mirrored | not yet copied |
//                                                                ^ cursor
//
// The copy grows in FILE-new/data.mdb, where FILE is the real path of the data file, and is then
// renamed to FILE. It thus stays on that volume, and a crash leaves one complete file. A failure of
// the copy only discards it; the next step reports the error. Everything here runs on the tree's
// thread.
#ifndef NODE_STORE_TREE_LMDB_COPY_H
#define NODE_STORE_TREE_LMDB_COPY_H

#include "base/buffer.h"
#include "node/store/tree/lmdb_env.h"
#include "node/store/tree/lmdb_guard.h"

struct lmdb_copy {
    // The owner sets these once.
    const struct lmdb_env *from;
    const char *path; // its directory
    struct tree *tree;
    uint64_t spare_bytes; // of the disk, which the copy leaves to the log
    bool no_sync;         // tests only

    struct lmdb_env to;    // not open: there is no copy
    int err;               // why it was discarded
    enum tree_table table; // the cursor; TREE_TABLES: all are copied
    struct buffer last;    // the last key copied of that table
    MDB_txn *write;
    struct lmdb_guard guard;
    struct lmdb_seal seal;
};

// Starts an empty copy, in place of any earlier one.
void lmdb_copy_begin(struct lmdb_copy *copy);

// Copies more records. Returns 0 if all are copied, ERR_AGAIN, or the error that has ended the
// copy.
int lmdb_copy_step(struct lmdb_copy *copy);

// Mirrors a put, or a removal if `value` is NULL, of the original's open transaction. This function
// and the next two do nothing if there is no copy.
void lmdb_copy_mirror(struct lmdb_copy *copy, enum tree_table table, struct slice key,
                      const struct slice *value);

// Follows the original's commit of so many bytes. It also copies twice that amount, so that no
// write load can keep the copy from finishing.
void lmdb_copy_commit(struct lmdb_copy *copy, uint64_t bytes);
void lmdb_copy_abort(struct lmdb_copy *copy);

// Replaces the original's file with the complete copy, and hands that over in `out`. If `out` is
// set despite an error, the replacement may not survive a crash.
int lmdb_copy_place(struct lmdb_copy *copy, struct lmdb_env *out);

// Deletes the copy, if there is one, for this reason.
void lmdb_copy_discard(struct lmdb_copy *copy, int err);

// Removes what there is of a copy of this directory's data file.
void lmdb_copy_remove(const char *path);

#endif
