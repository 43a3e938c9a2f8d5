// SPDX-License-Identifier: Apache-2.0
// The driver's part of the node's memory budget. The store and the state machine keep their own
// accounts, and config/memory_shares.h sets all the limits.
#ifndef NODE_IO_LOOP_MEMORY_H
#define NODE_IO_LOOP_MEMORY_H

#include "net/pressure.h"

struct settings;

struct memory {
    struct ledger buffers; // buffers-max
    struct account native, redis, http, watch, dynamodb;
    struct ledger links;     // of all peers together
    struct account outbound; // messages are dropped when it is full
    // Incomplete messages from peers wait only for each other, and a complete one is always taken.
    // So a node never stops reading because it cannot send, which could deadlock two nodes.
    struct ledger arrivals;
    struct account inbound;
    struct pressure of_clients, of_peers;
};

// Also configures the allocator.
void memory_init(struct memory *memory, struct hub *hub, const struct settings *settings);

// The bytes of resident memory that no file backs (RssAnon); 0 if the kernel does not say.
uint64_t memory_anonymous(void);

#endif
