// SPDX-License-Identifier: Apache-2.0
// Application servers that run the C library's state machine. Client i is in the region of node i.
#ifndef SIM_CLUSTER_EXPERIMENT_CLIENTS_H
#define SIM_CLUSTER_EXPERIMENT_CLIENTS_H

#include "client/quorate.h"
#include "sim/cluster/world/sim.h"

struct clients;

// Opens a client for each of the first `count` nodes, which are also its endpoints.
struct clients *clients_new(struct sim *sim, uint32_t count, uint64_t seed);

// Fails the calls in flight. No time may pass afterwards. Accepts NULL.
void clients_free(struct clients *clients);

// With `member`, the request is about that member of a set, or lists the set.
void clients_call(struct clients *clients, uint32_t client, const struct request *request,
                  const struct slice *member, struct quorate_done done);

// The last node that a call tried, or the first node if it tried none.
uint32_t clients_node_of(const struct clients *clients, const struct quorate_result *result);

// Until that time, the first `side` clients and nodes cannot reach the other nodes and clients.
void clients_partition(struct clients *clients, uint32_t side, uint64_t until_us);

// For sim_calls.local_reply and sim_calls.closed. Both accept NULL.
void clients_replied(struct clients *clients, uint64_t ticket, const struct reply *reply);
void clients_crashed(struct clients *clients, uint32_t node);

#endif
