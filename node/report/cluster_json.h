// SPDX-License-Identifier: Apache-2.0
// The JSON of `quorate cluster status` and of /cluster.json, which lacks only `staged`.
//
//     node                    the name of the node that responds
//     cluster, epoch, digest  its topology; epoch 0 means that there is no cluster yet
//     shards, replicas        the shard count and the replication factor
//     degraded                whether any member is unhealthy
//     short, short_shards     the shards without a quorum of live owners, and their number; in a
//                             partition, on the side that has the fewest
//     diagnosis               the faults; the manual page of quorate-members lists its fields
//     members                 `reachable`, and then the status counters; `trouble`, which is empty
//                             or names a problem; `catching_up` while it fetches missed writes
//     regions                 if there are any: name, replicas, members, members_up, links (to,
//                             round_trip_us, lag), loss_stops_quorum, loss_stops_topology, and the
//                             sentences `text` and `loss`. Each member then has a `region`.
//     moves                   by `kind`: "copy" while `to` receives the replicas of `from`, "word"
//                             while it awaits handoff watermarks, "more" or "less" for a new
//                             replication factor, and "leave" while `from` leaves. `waits_for`
//                             names a member that is down and delays the move, and `stalled_disk`,
//                             if present, one whose disk delays it.
//     owners                  by shard, as indexes into `members`
//     heirs                   the shard and member of each pending replica
//
// /cluster.json?known=DIGEST omits the last two while the topology has that digest.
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
