// SPDX-License-Identifier: Apache-2.0
// The load of the whole cluster. Each client request is in the report of exactly one member, the
// one that received it, so rates add up.
#ifndef NODE_REPORT_TOP_H
#define NODE_REPORT_TOP_H

#include "node/data/observed.h"
#include "node/data/planner/balance.h"

struct member_report {
    int err; // 0, or why there is no report
    struct load_report load;
};

// A copy with everything that it points to.
struct load_report load_report_copy(struct arena *arena, const struct load_report *from);

// Requests per second.
struct rate {
    double reads;
    double writes;
};

static inline double rate_sum(struct rate rate)
{
    return rate.reads + rate.writes;
}

// See struct hot_item. A shard has no names.
struct top_item {
    struct slice names[HOT_NAMES];
    uint32_t shard;
    struct rate rate;
};

struct top_list {
    struct top_item *items; // the busiest first
    uint32_t count;
};

struct top_member {
    double received; // requests per second from its clients
    double owned;    // requests per second for the shards that it owns
};

struct top {
    const struct topology *topology;
    const struct member_report *reports; // by member of the topology
    uint64_t window_ms;                  // the longest of any member
    uint64_t requests;                   // counted in all windows
    struct rate total;
    struct top_list lists[HOT_KINDS];
    struct top_list shards;     // those with requests
    struct rate *shard_rates;   // by shard
    struct top_member *members; // by member of the topology
};

// The result points into the topology, the reports and the arena.
void top_merge(const struct topology *topology, const struct member_report *reports,
               struct arena *arena, struct top *out);

// The low half of a hot key's hash. False: the report has only the beginning of its name.
bool top_key_hash(const struct top *top, const struct top_item *key, uint64_t *out);

// The requests that one replica served during the report, for a key or shard with this rate.
uint32_t top_replica_load(const struct top *top, struct rate rate);

// How much longer the members must count before the reports cover TOP_SAMPLE_MS. A member counts
// afresh after a restart and after a doubling.
enum { TOP_SAMPLE_MS = 10000 };
uint64_t top_missing_ms(const struct top *top);

// The input of a balance, in the arena. Differences between shards that are only noise are removed.
struct load_sample top_sample(const struct top *top, struct arena *arena);

#endif
