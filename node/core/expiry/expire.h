// SPDX-License-Identifier: Apache-2.0
// A new expiry for a value that stays as it is, coordinated by this node.
#ifndef NODE_CORE_EXPIRY_EXPIRE_H
#define NODE_CORE_EXPIRY_EXPIRE_H

#include "node/core/runtime/machine.h"

void expire_start(struct node *node, const struct origin *origin, const struct request *request,
                  const struct key *key, const struct bucket_properties *properties);

#endif
