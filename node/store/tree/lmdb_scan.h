// SPDX-License-Identifier: Apache-2.0
// Reads the records of a table in key order, for a compaction. Unlike a cursor of LMDB, it
// validates each page before using it, and loads many pages from the disk at once.
#ifndef NODE_STORE_TREE_LMDB_SCAN_H
#define NODE_STORE_TREE_LMDB_SCAN_H

#include "node/store/tree/lmdb_env.h"

struct lmdb_scan {
    const struct lmdb_env *env; // no transaction may be committed during the scan
    enum tree_table table;
    struct slice after; // the last key visited; empty: none
    int64_t budget;     // the scan stops when it has visited this many bytes
    int (*visit)(void *data, struct slice key, struct slice value);
    void *data;
};

// Advances `after`, which then points into the file, and reduces `budget`. Returns 0 at the end of
// the table, ERR_AGAIN when the budget is spent, ERR_DAMAGED, or the error of `visit`. A corrupt
// key can hide records, so the caller must compare their number.
int lmdb_scan_run(struct lmdb_scan *scan);

// Estimates how many bytes of leaves a packed copy of the table would save, from a sample of
// them. Returns 0 if it meets a corrupt page. No transaction may be committed meanwhile.
uint64_t lmdb_scan_slack(const struct lmdb_env *env, enum tree_table which);

#endif
