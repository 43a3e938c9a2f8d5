// SPDX-License-Identifier: Apache-2.0
// Placement with a limit on the partners of each node, which are the nodes that it shares shards
// with. A copyset is a set of nodes that has all replicas of some shard (Cidon et al., "Copysets",
// USENIX ATC 2013). With few copysets, simultaneous failures rarely destroy one, and replication
// sends large batches to few peers.
#ifndef NODE_DATA_PLANNER_COPYSETS_H
#define NODE_DATA_PLANNER_COPYSETS_H

#include "node/data/topology.h"

// Copysets per node. With only one, most cluster sizes would leave some nodes unused.
enum { COPYSETS_PER_NODE_MIN = 2, COPYSETS_PER_NODE_ADVISED = 4 };

struct copysets {
    uint16_t *members; // count x replicas
    uint32_t count;
};

// In the next two functions each member stands for a whole node, there are at least two replicas,
// and `topology->owners` is the old table, with MEMBER_NONE where there is no owner.

// Chooses copysets within the limit `topology->partners`, and keeps the old ones where it can.
// Exceeds the limit only if the zones or hosts would otherwise leave a node unused.
struct copysets copysets_choose(const struct topology *topology, struct arena *arena);

// Replaces the owners of each shard with a copyset. Balances the nodes, and moves few replicas.
void copysets_assign(const struct copysets *sets, struct topology *topology);

// Why the topology cannot have its limit, in the arena. NULL if it can, or has none.
const char *copysets_refusal(const struct topology *topology, struct arena *arena);

// The limit that the placement study recommends for a cluster of this size, or 0 for none.
uint32_t copysets_advice(uint32_t nodes, uint32_t replicas);

// The most partners that a node has in its region, once the pending replicas have taken over.
uint32_t copysets_partners(const struct topology *topology);

#endif
