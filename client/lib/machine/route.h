// SPDX-License-Identifier: Apache-2.0
// Whom to ask. Pure: what is known of the nodes goes in, a choice comes out.
#ifndef CLIENT_LIB_ROUTE_H
#define CLIENT_LIB_ROUTE_H

#include "base/rng.h"
#include "base/slice.h"

// One node that could be asked.
struct choice {
    bool owner;     // of the key
    bool alive;     // by gossip, as last heard
    bool linked;    // the node that told us has a connection to it
    bool failed;    // it failed us and has not answered since
    bool silent;    // it owes us answers and says nothing
    bool avoided;   // it reports that it is slow or cut off
    bool slow;      // clearly slower than another candidate (node/data/speed.h)
    bool foreign;   // not in the client's zone
    bool crowded;   // it has more requests than could be hedged if it stalled
    uint32_t tried; // times already, for this request
};

// The index of the best, at random among equals; count >= 1. In this order: not tried, not failed,
// not silent, not avoided, alive, an owner, linked, not slow, in the zone, not crowded. So a
// healthy owner comes first, and then any healthy node, which forwards or acts as a fallback node.
uint32_t route_choose(const struct choice *choices, uint32_t count, struct rng *rng);

#endif
