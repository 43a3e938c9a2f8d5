// SPDX-License-Identifier: Apache-2.0
// The driver's part of the node's memory budget. The store and the state machine keep their own
// accounts, and config/memory_shares.h sets all the limits.
#ifndef NODE_IO_LOOP_MEMORY_H
#define NODE_IO_LOOP_MEMORY_H

#include "base/ledger.h"

struct settings;

struct memory {
    struct ledger buffers; // buffers-max
    struct account native, redis, http, watch, dynamodb;
    struct ledger links;     // of all peers together
    struct account outbound; // messages are dropped when it is full
    struct account inbound;  // at most one incomplete message for each connection
};

// Also configures the allocator.
void memory_init(struct memory *memory, const struct settings *settings);

#endif
