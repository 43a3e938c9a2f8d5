// SPDX-License-Identifier: Apache-2.0
// Planning with replica counts by region.
#ifndef NODE_DATA_PLANNER_REGIONAL_H
#define NODE_DATA_PLANNER_REGIONAL_H

#include "node/data/region.h"

// Like plan_table, which it runs once for each region. `replicas` must be the sum of the counts,
// and both tables have each region's columns together, home first. Without counts, members that
// have another region than the owners in `old` get nothing.
int plan_regions(struct topology *topology, const uint16_t *old, uint32_t *out_shared_hosts);

// Why the members cannot have the replicas of the regions, in the arena. NULL if they can.
const char *regions_refusal(const struct topology *topology, struct arena *arena);

// Sets the counts and `replicas` of a first topology that has its members. Without `counts`, all
// members must be in one region, or in none. Returns NULL, or what is wrong.
const char *regions_found(struct topology *first, struct slice counts, struct arena *arena);

// In a topology without counts: the one region that owners are labelled with, "" if none is, and
// NULL if there are several.
const char *region_of_owners(const struct topology *topology);

// Sets the counts that next_plan works towards. The first time, all members without a region join
// that of the owners, or else the first one. False: the shards differ in how many replicas they
// would have to gain, so the change that is in progress must finish first.
bool next_set_regions(struct topology *next, const struct regions *regions);

// Makes the counts that the shards have now the goal. False: they differ between shards.
bool next_keep_regions(struct topology *next);

// Sets `copies` to the end of the next stage towards the counts: first all replicas that are to be
// added, then all that are to be removed.
void next_aim_at_regions(struct topology *next);

// Orders the owners of each shard by region, home first.
void next_order_by_region(struct topology *next);

#endif
