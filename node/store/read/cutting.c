// SPDX-License-Identifier: Apache-2.0
#include "node/store/read/cutting.h"

// The shortest key not before `from` and not behind `key`, zeros apart.
static void key_short(const uint8_t *from, const uint8_t *key, uint8_t out[TREE_KEY_SIZE])
{
    int at = 0;

    while (at < TREE_KEY_SIZE - 1 && from[at] == key[at])
        at += 1;
    memset(out, 0, TREE_KEY_SIZE);
    memcpy(out, key, (size_t)at + 1);
}

struct cutting cutting_of(const struct key_range *range)
{
    struct cutting cutting = {.left = *range, .more = true};

    memcpy(cutting.next.first, range->first, TREE_KEY_SIZE);
    return cutting;
}

// The tree's `sum` on the loop's thread, or its `sum_next` in a transaction.
struct adder {
    struct tree *tree;
    int (*sum)(struct tree *tree, const struct key_range *range, uint32_t keys_max,
               struct tree_sum *out);
};

static void block_append(struct sum_block *block, const struct tree_sum *sum, struct buffer *blocks)
{
    block->sums[0] = sum->sum;
    block->sizes[0] = (uint8_t)(1 + sum->count);
    block->filter = sum->filter;
    buffer_add(blocks, block, sizeof *block);
}

static int cut(struct adder adder, struct cutting *cutting, uint32_t blocks_max,
               struct buffer *blocks)
{
    for (uint32_t i = 0; i < blocks_max && cutting->more; i++) {
        struct tree_sum sum;
        int err = adder.sum(adder.tree, &cutting->left, SUMS_BLOCK_CUT, &sum);

        if (err)
            return err;
        if (cutting->records && sum.count)
            key_short(cutting->left.first, sum.first, cutting->next.first);
        block_append(&cutting->next, &sum, blocks);
        cutting->sum += sum.sum;
        cutting->records += sum.count;
        cutting->more = sum.more;
        if (sum.more)
            range_pass(&cutting->left, sum.last);
    }
    return 0;
}

int cutting_step(struct tree *tree, struct cutting *cutting, uint32_t blocks_max,
                 struct buffer *blocks)
{
    return cut((struct adder){tree, tree->calls->sum}, cutting, blocks_max, blocks);
}

// What the tree shows of a block; when that is too much for one also what it may be cut into.
static int block_add_up(struct adder adder, const struct sum_range *block, struct buffer *blocks,
                        uint32_t *out_sum)
{
    struct cutting cutting = cutting_of(&block->keys);
    struct tree_sum all;
    int err = adder.sum(adder.tree, &block->keys, SUMS_BLOCK_MAX, &all);

    if (!err && all.more)
        err = cut(adder, &cutting, UINT32_MAX, blocks);
    else if (!err && !block->is_sized)
        block_append(&cutting.next, &all, blocks);
    if (!err)
        *out_sum = all.more ? cutting.sum : all.sum;
    return err;
}

int cutting_add_up(struct tree *tree, const struct sum_range *block, struct buffer *blocks,
                   uint32_t *out_sum)
{
    return block_add_up((struct adder){tree, tree->calls->sum}, block, blocks, out_sum);
}

int cutting_add_up_next(struct tree *tree, const struct sum_range *block, struct buffer *blocks,
                        uint32_t *out_sum)
{
    return block_add_up((struct adder){tree, tree->calls->sum_next}, block, blocks, out_sum);
}
