// SPDX-License-Identifier: Apache-2.0
// Asks the kernel to keep the metadata that a transaction has written: checksums, filters and the
// spool. The next checkpoint reads all of it again, but the kernel ignores accesses through a map
// that has MADV_RANDOM, and would evict these pages as early as the many leaves that are used once.
#ifndef NODE_STORE_TREE_LMDB_RETAIN_H
#define NODE_STORE_TREE_LMDB_RETAIN_H

#include "base/buffer.h"
#include "node/store/tree/lmdb_commit.h"
#include "node/store/tree/lmdb_env.h"

// Adds the name of a record in TREE_META to a list.
void lmdb_retain_note(struct buffer *names, struct slice name);

// After their commit. It is only advice, so errors are ignored.
void lmdb_retain(const struct lmdb_env *env, const struct lmdb_commit *commit, struct slice names);

#endif
