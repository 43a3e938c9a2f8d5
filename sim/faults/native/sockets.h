// SPDX-License-Identifier: Apache-2.0
// Drives the C library's state machine (machine/driver.h) over simulated TCP connections.
#ifndef SIM_FAULTS_NATIVE_SOCKETS_H
#define SIM_FAULTS_NATIVE_SOCKETS_H

#include "client/lib/machine/calls.h"
#include "sim/faults/frontend/frontend.h"

struct sockets {
    struct frontend *frontend;
    struct rng rng;
    bool is_faulty;     // connections are reset at random
    uint64_t old_nodes; // that lack the option `owners`, a bit for each
    // Sees each reply of a node to a put, even a lost one. `tag` is the number in its value.
    void (*put_answered)(struct sockets *sockets, uint64_t tag, const struct reply *reply);
    void (*put_arrived)(struct sockets *sockets, uint64_t tag);
    struct table connections; // by number; they stay until the end of the run
    uint64_t stall_tag;       // after this put, its connection carries nothing until sockets_resume
    struct connection *stalled;
};

struct socket_client {
    struct quorate_client client;
    struct sockets *sockets;
    uint64_t wake_ms;
};

// Closes the client if it is open, and opens it with these endpoints, unless there are none.
void sockets_reopen(struct sockets *sockets, struct socket_client *client, uint64_t nodes);
void sockets_call(struct socket_client *client, struct ask ask, struct quorate_done done);

// Sometimes makes a value large for the client. The nodes store only its first four bytes.
struct slice sockets_pad(struct sockets *sockets, struct buffer *value);

uint32_t sockets_node_at(const struct sockets *sockets, const char *address);
void sockets_resume(struct sockets *sockets);
void sockets_crashed(struct sockets *sockets, uint32_t node);
void sockets_done(struct sockets *sockets); // its clients must be closed

#endif
