// SPDX-License-Identifier: Apache-2.0
// Makes a request wait behind an earlier write of its connection and key (runtime/order.h).
#ifndef NODE_CORE_ROUTE_PIPELINE_H
#define NODE_CORE_ROUTE_PIPELINE_H

#include "node/core/runtime/machine.h"

// An unconditional put, delete or add.
static inline bool request_is_plain_write(const struct request *request)
{
    return method_writes(request->method) && request->method != METHOD_EXPIRE &&
           !request_is_led(request);
}

// Returns true if it has parked the request, which restarts right after that write. With
// `may_prepare`, the request continues if this node is already coordinating the earlier write, or
// one that it follows. The caller must then ask again before the request takes effect.
bool pipeline_holds(struct node *node, const struct origin *origin, const struct request *request,
                    uint32_t shard, bool may_prepare);

#endif
