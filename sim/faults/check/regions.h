// SPDX-License-Identifier: Apache-2.0
// The regions of a run: their nodes and replicas, and what a consistency level promises in them.
#ifndef SIM_FAULTS_CHECK_REGIONS_H
#define SIM_FAULTS_CHECK_REGIONS_H

#include "sim/cluster/world/sim.h"
#include "sim/faults/check/knobs.h"
#include "sim/faults/checker/history.h"

enum { LAYOUT_NODES_MAX = 9 };

// Follows from the knobs alone. Nodes are numbered region by region, and region 0 is home.
struct layout {
    uint32_t count;                      // 0: the run has no regions
    uint64_t nodes[HISTORY_REGIONS_MAX]; // bit masks
    uint32_t copies[HISTORY_REGIONS_MAX];
    uint32_t least[HISTORY_REGIONS_MAX]; // to which the operator may lower `copies`
    int losable;                         // the region whose disks may all be destroyed; -1: none
};

extern const char *const region_names[HISTORY_REGIONS_MAX];

// Makes the knobs of regions fit each other, and sets nodes and replicas to fit them.
void regions_reconcile(struct knobs *knobs, uint64_t seed, const struct knobs_set *set);

struct layout layout_of_knobs(const struct knobs *knobs);
uint32_t layout_region(const struct layout *layout, uint32_t node); // 0 without regions
uint32_t layout_least(const struct layout *layout); // replicas in all regions together

// Whether a WAN partition cuts the link between two nodes. By `draw`, it separates all regions, one
// from the rest, or one pair in one direction or in both.
bool layout_cuts(const struct layout *layout, uint64_t draw, uint32_t from, uint32_t to);

// What the settings of a world point to.
struct layout_network {
    const char *names[LAYOUT_NODES_MAX];
    uint32_t apart_us[LAYOUT_NODES_MAX * LAYOUT_NODES_MAX];
};

// Names the regions of the nodes, puts the WAN between them, and makes those at home the founders.
void layout_settings(const struct knobs *knobs, struct layout_network *network,
                     struct sim_settings *out);

// The plan step "copies a=3,b=2" for the first regions, without those that have 0.
void layout_add_copies(const struct layout *layout, const uint32_t *copies, struct buffer *steps);

// The nodes that Redis and DynamoDB clients use: perhaps not all, if Redis is `local`.
uint64_t regions_client_nodes(const struct knobs *knobs, uint64_t seed);

struct users;
struct user;
struct asked;

// May replace the numeric level of a request with `local`, `each` or `quorum`. Notes what the level
// promises in each region.
void regions_choose_level(struct users *users, struct user *user, struct asked *asked);

#endif
