// SPDX-License-Identifier: Apache-2.0
// A table of owners that is edited one replica at a time, and the pins that record the edits.
//
// The planner equalises replica counts, and would undo any deliberate move. It therefore plans on
// the base table, in which each moved replica is still where it came from, and the pins are applied
// to its result. Ceph's pg-upmap relates to CRUSH in the same way.
#ifndef NODE_DATA_PLANNER_DRAFT_H
#define NODE_DATA_PLANNER_DRAFT_H

#include "node/data/topology.h"

// The groups that a member belongs to, each named by the index of one of its members.
struct domains {
    uint16_t region, zone, host, node;
};

struct draft {
    const struct topology *topology; // for its members, shards and pins
    uint32_t replicas;
    uint32_t places;         // shards x replicas
    uint16_t *owners;        // by place
    uint16_t *base;          // by place: the member towards whose share the replica counts
    bool *is_manual;         // by place
    struct domains *domains; // by member
};

// Borrows `owners`, which may contain MEMBER_NONE, and matches the topology's pins with it.
struct draft draft_of(const struct topology *topology, uint16_t *owners, uint32_t replicas,
                      struct arena *arena);

// The same for the owners that the topology will have once its pending replicas have taken over.
struct draft draft_of_goals(const struct topology *topology, struct arena *arena);

// The place of the member in the shard, or -1.
int draft_find(const struct draft *draft, uint32_t shard, int member);

// NULL if the member may take the place. Otherwise the rest of a sentence that begins with its
// name. A move never spreads a shard over fewer zones, hosts or nodes.
const char *draft_obstacle(const struct draft *draft, uint32_t place, uint16_t member);

void draft_move(struct draft *draft, uint32_t place, uint16_t member);

// `planned` was planned from the draft's base. Applies to it those pins that are still possible,
// and makes it the draft's table.
void draft_rebase(struct draft *draft, uint16_t *planned, struct arena *arena);

// Replaces the pins of `next` with those of the draft.
void draft_save_pins(const struct draft *draft, struct topology *next);

#endif
