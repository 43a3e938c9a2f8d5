// SPDX-License-Identifier: Apache-2.0
// Computes the checksums of key ranges from the tree, and splits blocks that have too many keys.
#ifndef NODE_STORE_READ_CUTTING_H
#define NODE_STORE_READ_CUTTING_H

#include "node/store/read/sums.h"

// Keys of one shard and one piece while they are cut into new blocks.
struct cutting {
    struct key_range left;
    struct sum_block next;
    uint32_t sum; // so far
    uint64_t records;
    bool more;
};

struct cutting cutting_of(const struct key_range *range);

// Goes on and appends at most so many blocks (struct sum_block). ERR_IO.
int cutting_step(struct tree *tree, struct cutting *cutting, uint32_t blocks_max,
                 struct buffer *blocks);

// Computes the checksum of a block from the tree. If the block has too many keys, appends the
// blocks that it should be split into. Otherwise, if its size is unknown, appends the block itself
// with its size and filter. ERR_IO.
int cutting_add_up(struct tree *tree, const struct sum_range *block, struct buffer *blocks,
                   uint32_t *out_sum);

// The same on the tree's thread, for the block as the open transaction leaves it.
int cutting_add_up_next(struct tree *tree, const struct sum_range *block, struct buffer *blocks,
                        uint32_t *out_sum);

#endif
