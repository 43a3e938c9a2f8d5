// SPDX-License-Identifier: Apache-2.0
// The Redis ports of the simulated nodes, and TCP connections to them. This takes the place of
// node/io/frontend/redis.c: bytes go to a session of node/resp, and its output goes back to the
// client.
#ifndef SIM_FAULTS_REDIS_PORT_H
#define SIM_FAULTS_REDIS_PORT_H

#include "node/resp/session.h"
#include "sim/faults/frontend/frontend.h"

struct redis_ports {
    struct frontend *frontend;
    struct slice user;                        // that clients authenticate as, by certificate
    bool redirects;                           // redis-cluster = redirect
    struct sessions sessions[SIM_NODES_MAX];  // of each node's current process
    struct redis_link *served[SIM_NODES_MAX]; // its open connections, a list
    uint64_t overloaded_us;                   // when a request was last refused for overload
    uint64_t estimated_us;                    // when a count of keys last left out a stuck member
    struct table leaderless;                  // hashes of the keys that caused lacked_leader
    struct buffer links;                      // pointers to all connections ever made
};

enum redis_link_state { LINK_DIALLING, LINK_OPEN, LINK_REFUSED, LINK_CLOSED };

struct redis_link {
    struct redis_ports *ports;
    uint32_t node;
    // The client's end. `notify` is called when `received` grows or `is_ended` is set.
    void (*notify)(void *data);
    void *data;
    struct buffer output; // all that the node has written
    size_t received;      // bytes of it that have arrived
    bool lacked_leader;   // a program was declined
    bool met_lag;         // a leader had missed too much to run a program
    bool is_pausing;      // the session waits for an overloaded node
    bool is_ended;        // the client has learned that the connection is closed or was refused
    // The node's end.
    enum redis_link_state state;
    struct buffer input; // all that the client has written
    size_t arrived, taken, flushed;
    struct session session;
    struct buffer tickets;  // of requests that may be in flight
    struct buffer requests; // struct exposed_request, of all that it has made
    struct redis_link *next;
};

// A connection, which belongs to `ports`. It is dialled by the first write.
struct redis_link *redis_link_open(struct redis_ports *ports, uint32_t node,
                                   void (*notify)(void *data), void *data);
void redis_link_write(struct redis_link *link, struct slice bytes);

// The client resets the connection and is not notified again.
void redis_link_abort(struct redis_link *link);

// See struct frontend_workload.
bool redis_ports_resume(struct redis_ports *ports, uint32_t node);
void redis_ports_crashed(struct redis_ports *ports, uint32_t node);
void redis_ports_done(struct redis_ports *ports);

#endif
