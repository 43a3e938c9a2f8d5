// SPDX-License-Identifier: Apache-2.0
// Drives the C library's state machine over simulated TCP connections. A carrier decides when their
// bytes arrive, and passes the requests to the nodes. Experiments and campaigns each have one.
#ifndef SIM_CLUSTER_WORLD_SOCKETS_H
#define SIM_CLUSTER_WORLD_SOCKETS_H

#include "base/table.h"
#include "client/lib/machine/calls.h"
#include "node/wire/client.h"
#include "sim/cluster/world/host.h"
#include "sim/cluster/world/tcp.h"

struct connection {
    struct sockets *sockets;
    struct socket_client *client;
    struct link *link;
    uint32_t number, node;
    bool is_closed, is_reset;
    struct buffer output, to_node, to_client;
    size_t arrived; // of to_client
    uint64_t handed;
    // For the carrier
    bool is_declining;
    struct tcp_stream requests, replies;
};

struct carrier {
    // These run the call at the other end of the connection, later or never.
    void (*to_node)(struct connection *conn, struct host_call call);
    void (*to_client)(struct connection *conn, struct host_call call);
    // To reply, the carrier appends to conn->to_client and calls sockets_deliver.
    void (*serve)(struct connection *conn, struct wire_request *wire);
};

struct sockets {
    struct sim *sim;
    const struct carrier *carrier;
    struct rng rng;
    struct table connections;   // by number; they stay until the end of the run
    struct connection *stalled; // it carries nothing until sockets_resume
};

struct socket_client {
    struct quorate_client client;
    struct sockets *sockets;
    uint64_t wake_ms;
};

// Closes the client if it is open, and opens it with these endpoints, unless there are none.
void sockets_reopen(struct sockets *sockets, struct socket_client *client, uint64_t nodes);
void sockets_call(struct socket_client *client, struct ask ask, struct quorate_done done);

// Sends so many more bytes of conn->to_client; 0: all.
void sockets_deliver(struct connection *conn, uint64_t size);

uint32_t sockets_node_at(const struct sockets *sockets, const char *address);
void sockets_resume(struct sockets *sockets);
void sockets_crashed(struct sockets *sockets, uint32_t node);
void sockets_done(struct sockets *sockets); // its clients must be closed

#endif
