// SPDX-License-Identifier: Apache-2.0
// Where objects were found in the file. LMDB seeks each key from the root, over some twenty others
// that lie anywhere; what is read often is found here instead, at the price of two lines of memory:
// this table's and the object's.
//
// A place holds for one snapshot. What a snapshot has stays where it is as long as it is the newest
// one, since only later commits use its pages again.
#ifndef NODE_STORE_TREE_LMDB_PLACES_H
#define NODE_STORE_TREE_LMDB_PLACES_H

#include "base/slice.h"
#include "node/store/common/keys.h"

#include <stdint.h>

struct lmdb_places;

struct lmdb_places *lmdb_places_new(void);
void lmdb_places_free(struct lmdb_places *places); // or NULL

// Nothing is known any more: the file is mapped elsewhere, or is another one. Or NULL.
void lmdb_places_clear(struct lmdb_places *places);

// The value of a tree key as it is in the snapshot. False: its place is not known.
bool lmdb_places_find(const struct lmdb_places *places, uint64_t snapshot, const uint8_t *key,
                      struct slice *out);

// Where in `mapped` the value of a tree key probably is, without touching it; NULL: not known.
const uint8_t *lmdb_places_guess(const struct lmdb_places *places, uint64_t snapshot,
                                 const uint8_t *key, struct slice mapped);

// These keys will be looked for: their places and values come into the processor's cache at one
// time.
void lmdb_places_expect(const struct lmdb_places *places, uint64_t snapshot,
                        uint8_t (*keys)[TREE_KEY_SIZE], size_t count);

// The value was found in a leaf's node, behind its key.
void lmdb_places_add(struct lmdb_places *places, uint64_t snapshot, const uint8_t *key,
                     const uint8_t *value);

#endif
