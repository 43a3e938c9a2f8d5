// SPDX-License-Identifier: Apache-2.0
// Finalizes the data of older releases for 0.6, without an operator.
#ifndef NODE_CORE_TOPOLOGY_FINALIZE_H
#define NODE_CORE_TOPOLOGY_FINALIZE_H

#include "node/core/runtime/machine.h"

// Returns true if the request needs finalization, and has been parked or declined.
bool finalize_holds_request(struct node *node, const struct origin *origin,
                            const struct request *request);

void finalize_upkeep(struct node *node);

#endif
