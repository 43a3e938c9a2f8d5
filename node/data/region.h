// SPDX-License-Identifier: Apache-2.0
// Regions: groups of members that are far from each other. A topology with regions gives each of
// them a number of replicas of every shard, and a replica moves only within its region.
#ifndef NODE_DATA_REGION_H
#define NODE_DATA_REGION_H

#include "node/data/topology.h"

// 1..REGION_SIZE_MAX letters, digits, '-', '_' and '.'.
bool region_name_valid(struct slice name);
#define REGION_NAME_RULE "a region name has 1 to 31 letters, digits, hyphens, underscores or dots"

// Reads "eu=3,us=3,ap=1". Returns NULL, or a static sentence that says what is wrong.
const char *regions_read(struct slice text, struct regions *out);
void regions_write(const struct regions *regions, struct buffer *out);

bool regions_valid(const struct regions *regions);
uint32_t regions_copies(const struct regions *regions); // of all regions together

// The index of the region, or -1 if it is to have no replicas.
int regions_find(const struct regions *regions, const char *name);

// Whether the topology has replica counts by region, or any member has a region.
bool topology_names_regions(const struct topology *topology);

// One bit for each rank whose owner is in the region. Without counts by region the whole cluster is
// one region, and every rank has its bit.
uint32_t topology_region_ranks(const struct topology *topology, uint32_t shard, const char *region);

// The counts that the first shard has now, home first. The topology has counts by region.
struct regions regions_now(const struct topology *topology);

// Divides the ranks of a shard by region, in the order of their first ranks, and returns the number
// of groups. While the counts change, the groups show the replicas that the shard has now.
uint32_t topology_region_groups(const struct topology *topology, uint32_t shard,
                                uint8_t out[REGIONS_MAX]);

// Whether these ranks can acknowledge a write at `local`. Every global majority can.
bool ranks_have_region_majority(const struct topology *topology, uint32_t shard, uint32_t ranks);

#endif
