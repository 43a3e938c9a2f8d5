// SPDX-License-Identifier: Apache-2.0
// The reading calls of tree.h, in LMDB. They are for the loop's thread.
#ifndef NODE_STORE_TREE_LMDB_READ_H
#define NODE_STORE_TREE_LMDB_READ_H

#include "node/store/tree/lmdb_state.h"

int lmdb_get(struct tree *tree, enum tree_table table, struct slice key, struct slice *out);
void lmdb_expect(struct tree *tree, uint8_t (*tree_keys)[TREE_KEY_SIZE], size_t count);
int lmdb_next(struct tree *tree, enum tree_table table, struct slice after, struct slice out[2]);
int lmdb_sum(struct tree *tree, const struct key_range *range, uint32_t keys_max,
             struct tree_sum *out);
void lmdb_turn_end(struct tree *tree);

// The objects of this turn's snapshot; NULL if there are none, or they cannot be read.
const struct lmdb_ahead *lmdb_read_ahead(struct tree_lmdb *lmdb);

// Frees the read transaction and its cursors, before the file is mapped again or closed.
void lmdb_read_close(struct tree_lmdb *lmdb);

#endif
