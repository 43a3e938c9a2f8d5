// SPDX-License-Identifier: Apache-2.0
// Objects sought before LMDB is asked for them, several at one time. Each search waits for memory
// some ten times, since the nodes that it meets lie anywhere; of searches that go side by side the
// waits do too. What is found becomes a place (lmdb_places.h), and what is not is left to LMDB.
#ifndef NODE_STORE_TREE_LMDB_AHEAD_H
#define NODE_STORE_TREE_LMDB_AHEAD_H

#include "node/store/tree/lmdb_env.h"
#include "node/store/tree/lmdb_places.h"

struct lmdb_ahead {
    struct lmdb_places *places;
    struct resident *resident; // NULL: all pages count as cached
    uint64_t snapshot;         // the next two are of; 0: none is known
    struct lmdb_view view;
    struct lmdb_table objects;
};

// Nothing is known any more: the file is mapped elsewhere, or is another one.
void lmdb_ahead_clear(struct lmdb_ahead *ahead);

// At most STORE_EXPECT_MAX keys are about to be read in this snapshot, which a transaction holds:
// they and their values come into the processor's cache. In a partly cached file, this skips the
// pages that were not recently seen in the page cache.
void lmdb_ahead_expect(struct lmdb_ahead *ahead, const struct lmdb_env *env, uint64_t snapshot,
                       uint8_t (*keys)[TREE_KEY_SIZE], size_t count);

// Where the value of a tree key probably is in `view`, without touching it; NULL: not known.
static inline const uint8_t *lmdb_ahead_guess(const struct lmdb_ahead *ahead, const uint8_t *key)
{
    return lmdb_places_guess(ahead->places, ahead->snapshot, key,
                             slice_of(ahead->view.bytes, ahead->view.size));
}

// Sets `view` and `objects` to those of this snapshot. Returns false if there are no objects, or if
// the snapshot is no longer the newest one.
bool lmdb_ahead_begin(struct lmdb_ahead *ahead, const struct lmdb_env *env, uint64_t snapshot);

// The index of the last node whose key is not greater than the tree key, or else 0. Returns -1 if
// the page looks corrupt.
int lmdb_ahead_seek(const struct lmdb_view *view, const struct lmdb_page *page,
                    enum lmdb_page_kind kind, const uint8_t *key);

// The number of the leaf for a tree key, found without touching that leaf. LMDB_NO_PAGE if the
// table is empty or looks corrupt. The keys of that leaf are less than `out_below`.
uint64_t lmdb_ahead_leaf(const struct lmdb_view *view, const struct lmdb_table *table,
                         const uint8_t *key, uint8_t out_below[TREE_KEY_SIZE]);

// A node of a page that lmdb_ahead_seek has accepted. NULL if the index is -1, or if the node and
// its key do not lie within the page.
const struct lmdb_node *lmdb_ahead_node(const struct lmdb_view *view, const struct lmdb_page *page,
                                        int index);

#endif
