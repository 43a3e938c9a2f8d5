// SPDX-License-Identifier: Apache-2.0
// The consistency levels `local` and `each`, which count replicas by region.
#ifndef NODE_CORE_QUORUM_LEVELS_H
#define NODE_CORE_QUORUM_LEVELS_H

#include "node/core/quorum/poll.h"

// The request's level, else the bucket's, else `otherwise`.
static inline int level_pick(int request, int bucket, int otherwise)
{
    if (request != LEVEL_DEFAULT)
        return request;
    return bucket != LEVEL_DEFAULT ? bucket : otherwise;
}

// NULL, or why these two levels (r and pr, or w and pw) cannot be used together.
const char *levels_misuse(char letter, int level, int owners_level);

// The answers, and answers of owners, that `local` needs in the shard. `owners_level` is resolved
// within the region, too. In a region without replicas the result cannot be met.
void levels_local(const struct node *node, uint32_t shard, int owners_level, uint32_t out[2]);

// Whether every region has a reachable majority of the shard's owners.
bool levels_each_is_reachable(const struct node *node, uint32_t shard);

// In a cluster with regions: gives the quorum of a get or put the counts of its level.
void levels_count_by_region(const struct node *node, struct poll *poll);

#endif
