// SPDX-License-Identifier: Apache-2.0
// Where requests become work. A write is one replica operation on every owner. A read is one on
// each of the R owners nearest to its client, and equally near owners share it evenly.
#ifndef SIM_STUDY_FORECAST_LOAD_H
#define SIM_STUDY_FORECAST_LOAD_H

#include "sim/study/forecast/export.h"

enum level { LEVEL_OF_ONE, LEVEL_OF_LOCAL, LEVEL_OF_QUORUM, LEVEL_OF_EACH, LEVEL_OF_ALL };

extern const char *const level_words[]; // ends with NULL

struct load {
    const struct export *export;
    const struct topology *topology; // its members; the owners are given with each demand
    enum level reads;
    uint8_t sites[MEMBERS_MAX];
    bool is_down[MEMBERS_MAX];
    bool has_fallbacks;             // other members take the writes of owners that are down
    double operations[MEMBERS_MAX]; // per second, by member
    double without_majority;        // requests per second whose shard has lost its majority
};

void load_begin(struct load *load, const struct export *export, const struct topology *topology,
                enum level reads);

// Adds requests for keys with these owners, one for each replica.
void load_add(struct load *load, const uint16_t *owners, struct demand demand);

// The requests for each of so many shards, in the arena. After a doubling, the two halves of a
// shard share what its hot keys leave of its load.
struct demand *load_by_shard(const struct export *export, uint32_t shards, struct arena *arena);

// Adds all requests of the export, placed by the topology.
void load_add_all(struct load *load);

uint32_t load_busiest(const struct load *load);
double load_total(const struct load *load);

// The owners that a level counts, as bits by rank, for a client at the site; and how many of them
// must answer. Not for LEVEL_OF_EACH.
uint32_t load_level_ranks(const struct load *load, const uint16_t *owners, uint32_t site,
                          enum level level, uint32_t *out_needed);

// Those of the ranks that a client at the site prefers, because it cannot tell their distances
// from the shortest.
uint32_t load_nearest_ranks(const struct load *load, const uint16_t *owners, uint32_t site,
                            uint32_t ranks);

#endif
