// SPDX-License-Identifier: Apache-2.0
// The regions of a simulated cluster, from a script's `region` lines or from --copies.
#ifndef SIM_CLUSTER_EXPERIMENT_REGIONS_H
#define SIM_CLUSTER_EXPERIMENT_REGIONS_H

#include "sim/cluster/experiment/setup.h"

// "" if the node has none. Unless a script names regions, nodes go to those of --copies in turn.
const char *cluster_region_of(const struct cluster_setup *setup, uint32_t node);

// The one-way delay that two nodes have because of their zones and regions.
uint32_t cluster_apart_us(const struct cluster_setup *setup, uint32_t from, uint32_t to);

// ERR_INVALID, and why, if the first `founders` nodes cannot hold the replicas of each region.
int cluster_regions_check(const struct cluster_setup *setup, uint32_t founders, struct buffer *why);

#endif
