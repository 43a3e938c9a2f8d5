// SPDX-License-Identifier: Apache-2.0
// A set of shard numbers, and its text form: numbers and ranges such as 3,8-11.
#ifndef NODE_DATA_LOSS_SHARD_SET_H
#define NODE_DATA_LOSS_SHARD_SET_H

#include "base/arena.h"
#include "node/data/key.h"

// A zeroed set is empty.
struct shard_set {
    uint8_t bits[SHARDS_MAX / 8];
    uint32_t count;
    uint32_t end; // the highest number plus 1
};

static inline bool shard_set_has(const struct shard_set *set, uint32_t shard)
{
    return set->bits[shard / 8] >> shard % 8 & 1;
}

void shard_set_add(struct shard_set *set, uint32_t shard);

// Adds the listed shards. After ERR_INVALID, the set may have gained some of them.
int shard_set_read(struct shard_set *set, struct slice text);

// Lists the lowest `count_max` shards.
const char *shard_set_text(const struct shard_set *set, uint32_t count_max, struct arena *arena);

// For a sentence: "shard 3", "4 shards (3,8-10)", or "90 shards (0,2,...)" with the first few.
const char *shard_set_phrase(const struct shard_set *set, struct arena *arena);

#endif
