// SPDX-License-Identifier: Apache-2.0
// What other nodes say to this one: the connections that they dialled. The first frame is a hello,
// answered on the same connection; from then on it only brings messages.
#ifndef NODE_IO_PEER_INBOUND_H
#define NODE_IO_PEER_INBOUND_H

#include "node/io/auth/admission.h"
#include "node/io/loop/listener.h"
#include "node/io/loop/loop.h"
#include "node/io/peer/links.h"
#include "node/wire/hello.h"

TAILQ_HEAD(talker_list, talker);

struct inbound {
    struct loop *loop;
    const struct hello *self; // kept up to date by its owner
    const struct admission *admission;
    uint32_t connections_max;
    const struct links *links; // knows which life of a node gossip tells of
    struct listener listener;
    struct log_limit log;
    struct log_limit refusals; // a refused node tries on and on, until a person acts
    struct talker_list all;    // oldest first
    uint32_t count;
};

// Binds and listens; the fields up to `links` are set. ERR_CONNECT: see listener_open.
int inbound_open(struct inbound *inbound, const struct sockaddr *address, struct buffer *why);

// Closes those that do not greet. Some times a second.
void inbound_sweep(struct inbound *inbound);

// Stops listening and closes all connections.
void inbound_close(struct inbound *inbound);

#endif
