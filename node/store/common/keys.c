// SPDX-License-Identifier: Apache-2.0
#include "node/store/common/keys.h"

struct key_range shard_range(uint32_t shard, uint32_t shards)
{
    struct key_range range;

    key_shard_first(shard, shards, range.first);
    key_shard_last(shard, shards, range.last);
    return range;
}

struct key_range group_range(const uint8_t tree_key[TREE_KEY_SIZE])
{
    enum { HALF = TREE_KEY_SIZE / 2 };
    struct key_range range;

    memcpy(range.first, tree_key, HALF);
    memcpy(range.last, tree_key, HALF);
    memset(range.first + HALF, 0, HALF);
    memset(range.last + HALF, 0xff, HALF);
    return range;
}

bool key_up(uint8_t tree_key[TREE_KEY_SIZE])
{
    int at = TREE_KEY_SIZE;

    while (at > 0 && ++tree_key[at - 1] == 0)
        at -= 1;
    return at > 0;
}

bool key_down(uint8_t tree_key[TREE_KEY_SIZE])
{
    int at = TREE_KEY_SIZE;

    while (at > 0 && tree_key[at - 1]-- == 0)
        at -= 1;
    return at > 0;
}

void range_pass(struct key_range *range, const uint8_t *tree_key)
{
    if (!tree_key || tree_key_compare(tree_key, range->first) < 0)
        return;
    memcpy(range->first, tree_key, TREE_KEY_SIZE);
    if (key_up(range->first))
        return;
    memset(range->first, 0xff, TREE_KEY_SIZE); // nothing is left
    memset(range->last, 0, TREE_KEY_SIZE);
}

bool range_is_empty(const struct key_range *range)
{
    return tree_key_compare(range->first, range->last) > 0;
}

uint32_t range_pass_shard(struct key_range *range, uint32_t shards)
{
    uint32_t shard = key_tree_shard(range->first, shards);

    range_pass(range, shard_range(shard, shards).last);
    return shard;
}

bool range_has(const struct key_range *range, const uint8_t tree_key[TREE_KEY_SIZE])
{
    return tree_key_compare(tree_key, range->first) >= 0 &&
           tree_key_compare(tree_key, range->last) <= 0;
}
