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
    uint64_t trim_due_ms;
};

// Also configures the allocator.
void memory_init(struct memory *memory, struct hub *hub, const struct settings *settings);

// Returns the heap's free pages to the system, at most twice a minute. By itself, glibc releases
// only the end of the heap, so resident memory would stay at the peak of the largest burst.
void memory_trim(struct memory *memory, uint64_t now_ms);

// The bytes of resident memory that no file backs (RssAnon); 0 if the kernel does not say.
uint64_t memory_anonymous(void);

#endif
