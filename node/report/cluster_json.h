// SPDX-License-Identifier: Apache-2.0
// The JSON of `quorate cluster status` and of /cluster.json (docs/reference/http.md).
#ifndef NODE_REPORT_CLUSTER_JSON_H
#define NODE_REPORT_CLUSTER_JSON_H

#include "node/report/cluster.h"

// Adds the fields that both have to an open object. Unsorted members keep their topology indices.
void cluster_json_add(const struct cluster_report *report, bool is_sorted, struct buffer *out);

// /cluster.json. A zeroed overview is empty and ready.
struct overview {
    struct buffer state;  // all fields except those of `record`
    struct buffer record; // the owners and pending replicas of each shard
    uint64_t digest;      // of the topology from which `record` was written
};

void overview_write(const struct cluster_report *report, uint64_t self, struct overview *out);
void overview_done(struct overview *overview);

// Appends the JSON, without the owners if `known` is the digest of their topology.
void overview_read(const struct overview *overview, uint64_t known, struct buffer *out);

#endif
