// SPDX-License-Identifier: Apache-2.0
// The network between the nodes of a demo. Each node listens on an address of its own and tells the
// others another one, at which the relay takes what is said to it and passes it on:
//
//      n1 127.10.1.1 ──▶ 127.10.0.2 ──▶ 127.10.1.2 n2
//         client     ──▶     relay
//
// So it can keep nodes apart, and make what they say and hear late, without any rights. Clients
// reach every node at all times; at a slow one they wait as well.
//
// It has no end of its own: it goes with the process.
#ifndef CLIENT_DEMO_RELAY_H
#define CLIENT_DEMO_RELAY_H

#include "client/demo/names.h"
#include "client/lib/turn.h"

#include <netinet/in.h>

// After so long without an answer connections between nodes that are cut off from each other break.
enum { RELAY_SILENCE_MS = 2000 };

enum relay_port { RELAY_CLIENTS, RELAY_PEERS, RELAY_GOSSIP, RELAY_PORTS };

TAILQ_HEAD(talk_list, talk);

struct relay_node {
    struct relay *relay;
    uv_tcp_t *listeners[RELAY_PORTS]; // NULL while the node is down
    uv_udp_t udp;
    uint32_t side;    // it talks with those that have the same
    uint64_t late_ms; // all that it says and hears
};

struct relay {
    struct turn turn;
    uint32_t place; // which of the demos on this machine
    uint32_t count;
    struct relay_node nodes[NODES_MAX];
    pid_t pids[NODES_MAX]; // kept by whom starts them; 0: does not run
    struct talk_list talks;
};

// Takes the first addresses that are free: demos do not meet. `relay` is zeroed and stays where it
// is. ERR_CONNECT: `why` gets a sentence.
int relay_open(struct relay *relay, uv_loop_t *loop, uint32_t count, struct buffer *why);

// Records that the node's process has ended. Its addresses then refuse connections, as its machine
// would, which lets the tools tell a crash from a partition.
void relay_node_ended(struct relay *relay, uint32_t node);

// Accepts connections for the node again. ERR_CONNECT: `why` gets a sentence.
int relay_node_resume(struct relay *relay, uint32_t node, struct buffer *why);

// Where a node is to listen, and where others and clients find it.
struct sockaddr_in relay_own(const struct relay *relay, uint32_t node, enum relay_port port);
struct sockaddr_in relay_public(const struct relay *relay, uint32_t node, enum relay_port port);

// Who can talk: nodes of the same side. All zero: everybody.
void relay_part(struct relay *relay, const uint32_t sides[NODES_MAX]);
bool relay_is_cut(const struct relay *relay);

void relay_slow(struct relay *relay, uint32_t node, uint64_t late_ms);

#endif
