// SPDX-License-Identifier: Apache-2.0
// When the tree is believed that there is nothing.
#ifndef NODE_STORE_READ_ABSENCE_H
#define NODE_STORE_READ_ABSENCE_H

#include "node/store/memory/state.h"
#include "node/store/read/cutting.h"

// The tree says that it has no such key: 0 when that is so, ERR_DAMAGED when its block is broken,
// ERR_IO.
int absence_check(struct store *store, const uint8_t tree_key[TREE_KEY_SIZE]);

// The same of a key that the tree has, and that others are to be given: what else it shows of the
// block must be right as well. ERR_DAMAGED, ERR_IO.
int presence_check(struct store *store, const uint8_t tree_key[TREE_KEY_SIZE]);

// True if the tree need not be searched for a key that is in no memtable.
bool absence_is_known(const struct store *store, const uint8_t tree_key[TREE_KEY_SIZE]);

// Notes that a key has just been given a record, or has been left without one. In a broken block,
// absence_check then accepts that the key is missing, even after its memtable is gone. Otherwise
// each lookup would make a deleted key corrupt again, and its block might never be repaired.
void absence_follow(struct store *store, const uint8_t tree_key[TREE_KEY_SIZE], bool has_record);

// Drops those notes for a range that is no longer broken.
void absence_forget(struct store *store, const struct key_range *range);

// Adds up all blocks with keys of a range, which is of one shard: how many are broken. ERR_IO.
int absence_check_range(struct store *store, const struct key_range *range, uint32_t *out_broken);

// Looks at the block that has the first key of a range, and passes it. ERR_DAMAGED when it is
// broken; ERR_IO.
int absence_look(struct store *store, struct key_range *range);

// Takes blocks for what they were cut into; nothing when there are none.
void absence_adopt(struct store *store, const struct buffer *blocks);

// Takes the blocks of cutting_add_up_next() once the transaction's sums are the tree's. A block
// that is broken, or that they do not add up to, stays as it is.
void absence_adopt_all(struct store *store, const struct buffer *blocks);

// Adopts or frees the cuts that reads have made during a checkpoint. Adopting follows
// absence_adopt_all after every transaction.
void absence_adopt_deferred(struct store *store);
void absence_drop_deferred(struct store *store);

#endif
