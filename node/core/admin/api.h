// SPDX-License-Identifier: Apache-2.0
// What other subsystems may call of the administrative methods.
#ifndef NODE_CORE_ADMIN_API_H
#define NODE_CORE_ADMIN_API_H

#include "node/core/runtime/machine.h"

// Starts to load the pages that a `sizes` request will wait for, and returns a ticket as
// store_fetch_key does. Needs a topology.
uint64_t census_fetch(struct node *node, const struct request *request);

// What a `topology` request would report of another node, except `linked`, `owner` and `shards`.
// NULL if gossip has not seen it. The result is valid until the next step.
const struct member_view *peer_view(const struct node *node, uint64_t id);

// Whether a member has just failed, or a disk or peer has owed its part of a request since this
// time, which must lie over UPKEEP_US in the past. It visits every operation.
bool node_sees_stall(const struct node *node, uint64_t since_us);

#endif
