// SPDX-License-Identifier: Apache-2.0
// When, and how fast, anti-entropy may fetch from another region.
#ifndef NODE_CORE_REPAIR_WAN_H
#define NODE_CORE_REPAIR_WAN_H

#include "node/core/shard/repair_state.h"

// Whether this node may now fetch what it lacks of a shard from `other`, a remote replica.
bool wan_is_open(const struct node *node, const struct own_copy *own,
                 const struct peer_copy *other);

// How many writes of the shard remote replicas have offered that should have arrived by now. A
// write counts once for each replica that has offered it.
uint64_t wan_backlog(struct node *node, uint32_t shard);

// How many shards may be fetched from other regions at one time: 1..PULLS_WAN.
uint32_t wan_slots(const struct node *node);

// The budget of `wan-rate`, filled up to the present.
struct budget *wan_budget(struct node *node);

#endif
