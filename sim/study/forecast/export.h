// SPDX-License-Identifier: Apache-2.0
// A live cluster as `quorate cluster export` describes it (docs/guide/change.md).
#ifndef SIM_STUDY_FORECAST_EXPORT_H
#define SIM_STUDY_FORECAST_EXPORT_H

#include "node/data/planner/step.h"

enum { SITES_MAX = 64 };

// Client requests per second.
struct demand {
    double reads;
    double writes;
};

struct hot_key {
    uint64_t hash;
    struct demand demand;
};

// The members with one region and zone. Clients are assumed to be at the site of the member that
// received their requests.
struct site {
    const char *region, *zone;
    double clients;                  // the share of all requests that arrive here
    double round_trip_ms[SITES_MAX]; // to each site, including this one
};

struct export
{
    struct topology *topology; // on the heap
    struct steps steps;        // the staged ones, and the nodes that could join
    struct demand *shards;     // by shard, without the hot keys
    struct hot_key *keys;      // the busiest first
    uint32_t key_count;
    struct demand total;
    uint64_t requests; // in the sample
    struct site sites[SITES_MAX];
    uint32_t site_count;
};

// Returns NULL, or a sentence that says what is wrong with the text. `out` must be zeroed, and its
// topology is to be freed either way.
const char *export_read(struct slice text, struct arena *arena, struct export *out);

// The site of a member. A member with new labels counts as being at some site of its region.
uint32_t export_site(const struct export *export, const struct member *member);

#endif
