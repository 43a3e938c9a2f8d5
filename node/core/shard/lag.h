// SPDX-License-Identifier: Apache-2.0
// Which replicas are behind the other owners of their shard.
#ifndef NODE_CORE_SHARD_LAG_H
#define NODE_CORE_SHARD_LAG_H

#include "node/core/runtime/machine.h"

// Whether another owner, or one in this region, may have writes that the local replica lacks.
bool behind_others(const struct node *node, uint32_t shard, bool is_local);

enum lag_size {
    LAG_NONE, // at most the writes that may still be in flight
    LAG_OLD,  // it has lacked some writes for seconds
    LAG_LARGE // it lacks so many that a program could not cheaply fetch those of its keys
};

// How far the local replica is behind the last offers of the reachable owners.
enum lag_size lag_measure(const struct node *node, uint32_t shard);

// What one node has reported about itself; an entry of node->lags.
struct lag {
    uint64_t node;
    uint64_t until_us; // when the report expires
    uint32_t shards;   // that the cluster had then
    uint8_t bits[];    // one for each shard in which the node is behind
};

// `lag` may be NULL. Both halves of a doubled shard inherit its bit.
static inline bool lag_includes(const struct lag *lag, uint32_t shard)
{
    return lag && lag->bits[shard % lag->shards / 8] >> shard % lag->shards % 8 & 1;
}

static inline bool owner_lags(const struct node *node, uint32_t shard, uint64_t id)
{
    return node->lags.count && lag_includes(table_find(&node->lags, id), shard);
}

#endif
