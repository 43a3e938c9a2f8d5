// SPDX-License-Identifier: Apache-2.0
// The data of the Placement view: where a few dozen keys live under three schemes, and what the
// last change of the cluster has moved. The shard table and the purged keys are read from simulated
// nodes that have stored the keys and executed the changes. The ring and the modulo scheme are
// those of the placement study, applied to the same hashes.
#ifndef SIM_SCENARIO_EXPLORE_MAP_H
#define SIM_SCENARIO_EXPLORE_MAP_H

#include "base/buffer.h"

enum { MAP_NODES_MAX = 8, MAP_SHARDS_MAX = 16, MAP_VNODES_MAX = 32, MAP_REPLICAS_MAX = 3 };

struct map_setup {
    uint32_t nodes, shards; // before the changes
    uint32_t replicas, vnodes;
    double theta;
    struct slice changes; // a letter each: 'j' joins a node, 'd' doubles, and 'b' balances
    struct slice key;     // located as well, but neither stored nor counted; may be empty
};

// Appends this JSON, or returns false and appends the reason. Nodes are numbered from 1.
//
//   nodes, shards    after the changes
//   seed             of the hash, in hexadecimal
//   scenario         the commands that create and change this cluster
//   keys             [{name, hash, bits, position, share}]: the hash's lowest bits, its place on
//                    the ring from 0 to 1, and the key's share of the requests
//   modulo, ring, static
//     rows           [{owners}]: the remainders, arcs or shards. An arc has its `end`. A shard has
//                    its `bits`, the `parent` that it was part of, and `purged`: [{node, keys}].
//     former         the rows before the last change, with only `owners` and `end`
//     keys           [{row, before, moved}], with the owners before the last change
//     loads          of each node, over the average. Uniform load is a node's share of all hashes.
//                    Under skew, the stored keys get all requests.
bool map_write(const struct map_setup *setup, struct buffer *out);

#endif
