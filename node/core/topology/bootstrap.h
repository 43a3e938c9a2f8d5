// SPDX-License-Identifier: Apache-2.0
// Decides when the founders named in the settings form a cluster without `cluster init`.
#ifndef NODE_CORE_TOPOLOGY_BOOTSTRAP_H
#define NODE_CORE_TOPOLOGY_BOOTSTRAP_H

#include "node/core/runtime/machine.h"

// The processes of the founders, sorted by id and in the arena, if this node is to propose a
// cluster of them now. Otherwise NULL. Logs what the bootstrap is waiting for.
struct member *bootstrap_founders(struct node *node, uint32_t *out_count);

// How many processes the node of this member or peer runs, according to gossip.
uint32_t bootstrap_processes_of(const struct node *node, uint64_t id);

// Logs why no cluster has formed yet, at a limited rate.
void bootstrap_report(struct node *node, const char *text);

#endif
