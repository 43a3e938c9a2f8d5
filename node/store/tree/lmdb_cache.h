// SPDX-License-Identifier: Apache-2.0
// The kernel's page cache under an LMDB file (cache.h).
#ifndef NODE_STORE_TREE_LMDB_CACHE_H
#define NODE_STORE_TREE_LMDB_CACHE_H

#include "node/store/common/settings.h"
#include "node/store/tree/lmdb_state.h"

// Sets the tree's `cache`. It stays NULL if LMDB's pages are larger than the kernel's.
void lmdb_cache_open(struct tree_lmdb *lmdb, const struct engine_place *place);

// The tree has changed to another file.
void lmdb_cache_switch(struct tree_lmdb *lmdb);

void lmdb_cache_close(struct tree_lmdb *lmdb);

#endif
