// SPDX-License-Identifier: Apache-2.0
// Placement without regard to processes, which plan_table (lanes.c) builds on.
#ifndef NODE_DATA_PLANNER_PLAN_H
#define NODE_DATA_PLANNER_PLAN_H

#include "node/data/topology.h"

// Like plan_table, for any number of shards from 1. At least `replicas` members have a weight.
// Returns the number of shards with two replicas on one host.
uint32_t plan_rows(struct topology *topology, const uint16_t *old);

// The same, with at most `cap` replicas on a member. Lowers `topology->shards` to what fits.
void plan_capped_rows(struct topology *topology, const uint16_t *old, uint32_t cap);

// By member: how many of PLAN_SHARE_SCALE shards it would own.
enum { PLAN_SHARE_SCALE = 1 << 16 };
uint32_t *plan_shares(const struct topology *topology, struct arena *arena);

// The number of shards with two replicas on one host.
uint32_t plan_shared_hosts(const struct topology *topology);

#endif
