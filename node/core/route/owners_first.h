// SPDX-License-Identifier: Apache-2.0
// The option `owners`, with which a client finds the side of a partition that has a key's owners.
#ifndef NODE_CORE_ROUTE_OWNERS_FIRST_H
#define NODE_CORE_ROUTE_OWNERS_FIRST_H

#include "node/core/runtime/machine.h"

// Returns whether a client's request with this option is to be executed. If not, it has been
// answered with a report, or is a check that waits for its bucket's properties.
bool owners_first_admit(struct node *node, const struct origin *origin,
                        const struct request *request, uint32_t shard);

// A node that hears from no other owner refuses conditional requests that lack the option at
// once, which leaves the client time to ask another node.
int unheard_refusal(struct node *node, const struct request *request, uint32_t shard,
                    const char **out_text);

#endif
