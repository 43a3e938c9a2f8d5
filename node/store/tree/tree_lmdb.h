// SPDX-License-Identifier: Apache-2.0
// The ordered tables in one LMDB environment. Reads share one read transaction a turn; a job runs
// in a thread of its own and commits with sync (no WRITEMAP, no NOSYNC: see
// docs/internals/storage.md).
#ifndef NODE_STORE_TREE_TREE_LMDB_H
#define NODE_STORE_TREE_TREE_LMDB_H

#include "node/store/common/settings.h"
#include "node/store/tree/lmdb_page.h"
#include "node/store/tree/tree.h"

// In a directory that exists. A file that is larger than the map is to be at first is opened as
// large as it is. `flaw` (may be NULL) is written with ERR_DAMAGED: what is wrong, and where.
// ERR_DAMAGED: not a file of LMDB, cut short, or with a damaged free list. ERR_IO, ERR_READ_ONLY,
// ERR_DISK_FULL. The same directory must not be opened twice (the lock of engine_open_directory
// sees to it).
int tree_lmdb_open(const char *path, const struct engine_place *place,
                   const struct store_settings *settings, struct lmdb_flaw *flaw,
                   struct tree **out);

// The checks that tree_lmdb_open begins with. They only read.
int tree_lmdb_check(const char *path, struct lmdb_flaw *flaw);

#endif
