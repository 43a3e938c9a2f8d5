// SPDX-License-Identifier: Apache-2.0
// The record of the cluster: accepted, adopted, passed on.
#ifndef NODE_CORE_TOPOLOGY_CLUSTER_H
#define NODE_CORE_TOPOLOGY_CLUSTER_H

#include "node/core/runtime/machine.h"

// Takes a record that is decided and newer than ours. The topology is ours from now on.
int cluster_adopt(struct node *node, struct topology *topology, struct slice record);

// Promises to a proposer to adopt nothing older; durable at the position.
int cluster_accept(struct node *node, uint64_t ballot, struct slice record, uint64_t *out_position);

struct slice cluster_record(struct node *node, const struct topology *topology); // in the arena
int cluster_load(struct node *node);
void cluster_message(struct node *node, uint64_t from, const struct message *message);
void cluster_learn(struct node *node, struct peer *peer); // gossip says its epoch
void cluster_upkeep(struct node *node);

// Adopts a topology that this node has decided, and sends it to the old and new members.
void cluster_publish(struct node *node, struct topology *topology, struct slice record);

void cluster_new(struct node *node);
void cluster_done(struct node *node);

#endif
