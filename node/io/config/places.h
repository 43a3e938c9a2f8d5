// SPDX-License-Identifier: Apache-2.0
// The addresses of a node: where it binds, and what it announces to others.
#ifndef NODE_IO_CONFIG_PLACES_H
#define NODE_IO_CONFIG_PLACES_H

#include "node/io/config/address.h"
#include "node/io/config/known.h"
#include "node/io/config/settings.h"

struct place {
    struct sockaddr_storage bind;  // asked for, then as bound
    struct swim_address announced; // what others get
    char text[ADDRESS_TEXT];       // the same
    bool is_own; // the machine had that address at the start, unlike one that NAT translates
};

struct places {
    struct place client;
    struct place peer;
    struct place gossip;
    struct place http;  // only when the settings have it; not announced
    struct place redis; // the same, but for the hello of links
    int held;           // socket that keeps the usual port for `peer` until it is bound; -1: none
};

// Waits until the node's own host names resolve and the machine has the addresses to listen on, at
// most for resolve-timeout. Call it before any thread is started. ERR_CONNECT: `why` gets a
// sentence. ERR_SHUTDOWN: SIGTERM or SIGINT arrived.
int places_await(const struct settings *settings, struct buffer *why);

// Where to bind. Where any free port is wanted, it is the one of the last time if that is free; for
// peers, where nothing is said, else PORT_PEER if that is free. Other nodes of this machine may
// start at the same moment. ERR_CONNECT: `why` gets a sentence.
int places_resolve(struct places *places, const struct settings *settings,
                   const struct known *known, struct buffer *why);

// What to announce, once `bind` has real ports; and notes these for the next start. ERR_CONNECT.
int places_announce(struct places *places, const struct settings *settings, struct known *known,
                    struct buffer *why);

// Whether the machine no longer has the announced address that it had at the start.
bool place_is_lost(const struct place *place);

#endif
