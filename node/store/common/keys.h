// SPDX-License-Identifier: Apache-2.0
// Neighbouring tree keys: a range of them, and the next one to a key.
#ifndef NODE_STORE_COMMON_KEYS_H
#define NODE_STORE_COMMON_KEYS_H

#include "base/bytes.h"
#include "node/data/key.h"

struct key_range {
    uint8_t first[TREE_KEY_SIZE]; // both included
    uint8_t last[TREE_KEY_SIZE];
};

// As memcmp, without a call.
static inline int tree_key_compare(const uint8_t *a, const uint8_t *b)
{
    size_t at = bytes_u64(a) == bytes_u64(b) ? TREE_KEY_SIZE / 2 : 0;
    uint64_t left = bytes_u64_big(a + at), right = bytes_u64_big(b + at);

    return (left > right) - (left < right);
}

// All keys of a shard.
struct key_range shard_range(uint32_t shard, uint32_t shards);

// All keys of a group: they begin with the same half (node/data/group.h).
struct key_range group_range(const uint8_t tree_key[TREE_KEY_SIZE]);

// Moves on to the next key. False behind the last of all: then it is the first.
bool key_up(uint8_t tree_key[TREE_KEY_SIZE]);
// The same back; false in front of the first.
bool key_down(uint8_t tree_key[TREE_KEY_SIZE]);

// Leaves what is behind a key (NULL: all).
void range_pass(struct key_range *range, const uint8_t *tree_key);
bool range_is_empty(const struct key_range *range);

// The first shard of a range, all of which is left.
uint32_t range_pass_shard(struct key_range *range, uint32_t shards);

bool range_has(const struct key_range *range, const uint8_t tree_key[TREE_KEY_SIZE]);

#endif
