// SPDX-License-Identifier: Apache-2.0
// Resolves the consistency level of a read, and starts it when memory allows.
#ifndef NODE_CORE_ROUTE_READ_H
#define NODE_CORE_ROUTE_READ_H

#include "node/core/runtime/machine.h"

void read_start(struct node *node, const struct origin *origin, const struct request *request,
                const struct key *key, const struct bucket_properties *properties);

// How many owners must answer a plain get of a shard that this node holds. Returns 0 if the request
// needs the merged path, or if its levels are invalid.
uint32_t read_replicas(struct node *node, const struct request *request,
                       const struct bucket_properties *properties, uint32_t shard);

#endif
