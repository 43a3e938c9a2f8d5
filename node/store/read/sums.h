// SPDX-License-Identifier: Apache-2.0
// Which keys the tree should have: a sum over those of each block of neighbours. Records have
// checksums; this is the one of what is not there. absence.c holds it against the tree.
//
//     the keys of the tree:    | 00.. ───────────────── | 01.. ── ...   pieces, 256 by default
//     a piece:                 | 70 blocks | 128 | 64 |                 chunks (piece.h)
//     a chunk:                 | 7 keys | 12 | 9 | 16 |                 blocks, cut where they grow
//
// A sum changes when a key gets its first record or loses its last one, with the checkpoint that
// carries it out. While one is under way there are two: what the tree has, and what it will have.
//
// The sums are *exact* while the tree has no record, visible or hidden, that they lack. Only then
// may a checkpoint overwrite a record without verifying its block. Otherwise the old record might
// be such a stray, and the loss of the new one would go unnoticed.
//
// All of this is the loop's thread's, but while a checkpoint is `ahead`: then nobody changes
// blocks, and the tree's thread makes the new sums beside the others.
#ifndef NODE_STORE_READ_SUMS_H
#define NODE_STORE_READ_SUMS_H

#include "base/buffer.h"
#include "node/data/key.h"
#include "node/store/tree/tree.h"

enum {
    SUMS_PIECES_MAX = 256,
    SUMS_BLOCK_MAX = 16,     // keys: a larger block is cut when it has been added up
    SUMS_BLOCK_CUT = 8,      // keys of each of the blocks that it becomes
    SUMS_CHUNK_BLOCKS = 128, // by default, so that the record of a chunk fits into a page
};

struct sum_block {
    uint8_t first[TREE_KEY_SIZE]; // up to the next one's
    uint32_t sums[2];             // of the tree, and of the running checkpoint
    // These are learned whenever the block is verified, and are stored separately (filters.h).
    uint8_t sizes[2];         // 1 + the number of keys in each sum; 0: unknown, as is the filter
    struct key_filter filter; // has every key in the sums
};

struct sums;

// Of an empty tree. `pieces` is a power of two up to SUMS_PIECES_MAX.
struct sums *sums_new(uint32_t shards, uint32_t pieces, uint32_t chunk_blocks);
void sums_free(struct sums *sums); // accepts NULL

// The piece that has a key.
uint32_t sums_piece_of(const struct sums *sums, const uint8_t tree_key[TREE_KEY_SIZE]);

struct sum_range {
    struct key_range keys;
    uint32_t sum;
    bool known;
    bool is_sized; // its size and its filter are known
    bool may_have; // false: the key that was asked for is certainly not in the sum
};

// The block of a key.
void sums_find(const struct sums *sums, const uint8_t tree_key[TREE_KEY_SIZE],
               struct sum_range *out);

// Whether the filter of the key's block is known and lacks the key. Unlike `may_have`, it does not
// rely on a sum of 0, which a block with keys can have by chance.
bool sums_exclude(const struct sums *sums, const uint8_t tree_key[TREE_KEY_SIZE]);

// Replaces the block that begins with the first of these; they end where it ends. Each has its sum
// in sums[0]. Not while a checkpoint is under way.
void sums_cut(struct sums *sums, const struct sum_block *blocks, uint32_t count);

// The same for all blocks of a piece, which is known from now on.
void sums_take(struct sums *sums, uint32_t piece, const struct sum_block *blocks, uint32_t count);

// Merges neighbouring blocks that deletes have left nearly empty. Not while a job has the sums.
void sums_merge(struct sums *sums, uint32_t shards);

// The tree has now what a checkpoint made; nothing when that has been said already.
void sums_adopt(struct sums *sums);

// Undoes sums_gather, after a transaction that has failed and will not be repeated.
void sums_cancel(struct sums *sums);

// ---- in the tree

struct store;
struct memtable_order;

// A shard that was erased.
struct checkpoint_void {
    struct key_range range; // several shards, when it was split since
    uint32_t erasures;      // as of the freezing: when it was erased again since, it is void still
    bool is_slice;          // the range is only the shard's first blocks, so the shard stays void
};

// What one transaction of a checkpoint changes.
struct sums_change {
    const struct memtable_order *objects;
    size_t object_count;
    const struct checkpoint_void *voids;
    size_t void_count;
    bool is_first; // of its checkpoint
    bool is_tight; // the disk is full, so no filters are stored
};

// What a checkpoint writes of the sums. The checkpoint owns it.
struct sums_load {
    struct buffer head;
    size_t head_size;     // without what the job adds
    struct buffer broken; // the first keys of blocks that the job found so
    struct buffer cuts;   // struct sum_block: replacements for the blocks that the job verified
};

#define SUMS_HEAD_NAME "sums"

// At the freezing of a checkpoint; from now on its job has the sums.
void sums_gather(struct store *store, uint64_t position, struct sums_load *load);

// The same for each further transaction of one that is spooled.
void sums_gather_more(struct store *store, struct sums_load *load);

// Once it has ended: notes the blocks that its job found broken.
void broken_take(struct store *store, struct slice keys);

// Whether the tree lacks something of them that no checkpoint is writing.
bool sums_behind(const struct store *store);

// Whether another checkpoint would store filters. It examines every chunk.
bool sums_have_unsaved_filters(const struct store *store);

// In its transaction.
int sums_write(struct tree *tree, struct sums *sums, const struct sums_change *change,
               struct sums_load *load);

// Verifies the shards that are about to be purged, in a transaction that need not be committed.
int sums_before_purge(struct tree *tree, struct sums *sums, const struct sums_change *change);

// Before records of erased shards are taken away, in the same transaction: nothing of them is to be
// there any more, however many a crash leaves.
int sums_purge(struct tree *tree, struct sums *sums, const struct sums_change *change);

// True when readers see the checkpoint under way already: then its sums are the tree's.
bool sums_catch_up(struct store *store);

// After blocks were replaced: what was broken is so from the first key of its block on.
void sums_align_broken(struct store *store);

// After all else that the tree has. What cannot be used is made anew later.
int sums_load(struct store *store);

#endif
