// SPDX-License-Identifier: Apache-2.0
// Each request and reply draws its own delay, and keeps its place in the connection. A ticket has
// the number of the connection in its upper half, and the ID of the request in its lower half.
#include "sim/cluster/experiment/clients.h"

#include "base/check.h"
#include "client/quorate_location.h"
#include "sim/cluster/world/sockets.h"

#include <stdlib.h>

struct clients {
    struct sockets sockets;
    uint32_t count, side;
    uint64_t heal_us;
    struct socket_client list[];
};

// What is sent into a partition passes with its first retransmission after the heal.
static uint64_t passable_us(const struct connection *conn)
{
    const struct clients *clients = (const struct clients *)conn->sockets;
    uint32_t client = (uint32_t)(conn->client - clients->list);
    bool is_cut = (client < clients->side) != (conn->node < clients->side);
    uint64_t wait_us =
        conn->link->state < LINK_GREETING ? TCP_CONNECT_TIMEOUT_US : TCP_TIMEOUT_US_MIN;
    uint64_t at_us = sim_now_us(conn->sockets->sim);

    for (; is_cut && at_us < clients->heal_us; wait_us *= 2)
        at_us += wait_us;
    return at_us;
}

static uint64_t arrival_us(const struct connection *conn, struct tcp_stream *stream)
{
    uint64_t at_us = sim_client_arrival_us(conn->sockets->sim, conn->node, stream);

    stream->held_us = at_us > passable_us(conn) ? at_us : passable_us(conn);
    return stream->held_us;
}

static void to_node(struct connection *conn, struct host_call call)
{
    sim_call(conn->sockets->sim, passable_us(conn), call.run, call.data, call.number);
}

static void to_client(struct connection *conn, struct host_call call)
{
    sim_call(conn->sockets->sim, arrival_us(conn, &conn->replies), call.run, call.data,
             call.number);
}

static void serve(struct connection *conn, struct wire_request *wire)
{
    struct sim_arrival arrival = {conn->node,
                                  SIM_TICKET_LOCAL | (uint64_t)conn->number << 32 | wire->id,
                                  arrival_us(conn, &conn->requests), &conn->is_declining};

    if (!conn->is_closed) // closing a connection discards what a partition has held
        sim_ask_at(conn->sockets->sim, arrival, &wire->request);
}

void clients_replied(struct clients *clients, uint64_t ticket, const struct reply *reply)
{
    struct sim_traffic *traffic;
    struct connection *conn;
    size_t before;

    if (!clients)
        return;
    conn = table_find(&clients->sockets.connections, (ticket & ~SIM_TICKET_LOCAL) >> 32);
    before = conn->to_client.size;
    reply_encode((uint32_t)ticket, reply, &conn->to_client);
    sockets_deliver(conn, conn->to_client.size - before);
    traffic = &sim_counts(clients->sockets.sim)->traffic[SIM_TRAFFIC_REPLY];
    traffic->count += 1;
    traffic->bytes += conn->to_client.size - before;
}

void clients_crashed(struct clients *clients, uint32_t node)
{
    if (clients)
        sockets_crashed(&clients->sockets, node);
}

void clients_partition(struct clients *clients, uint32_t side, uint64_t until_us)
{
    clients->side = side;
    clients->heal_us = until_us;
}

void clients_call(struct clients *clients, uint32_t client, const struct request *request,
                  const struct slice *member, struct quorate_done done)
{
    struct ask ask = {.request = *request};

    if (member)
        ask = ask_field(GROUP_SET, bytes_of_slice(*member), ask);
    sockets_call(&clients->list[client], ask, done);
}

uint32_t clients_node_of(const struct clients *clients, const struct quorate_result *result)
{
    return *result->address ? sockets_node_at(&clients->sockets, result->address) : 0;
}

struct clients *clients_new(struct sim *sim, uint32_t count, uint64_t seed)
{
    static const struct carrier carrier = {to_node, to_client, serve};
    struct clients *clients = memory_new(sizeof *clients + count * sizeof *clients->list);
    uint64_t endpoints = count < 64 ? (UINT64_C(1) << count) - 1 : UINT64_MAX;

    clients->sockets = (struct sockets){.sim = sim, .carrier = &carrier};
    clients->count = count;
    rng_init(&clients->sockets.rng, seed);
    for (uint32_t i = 0; i < count; i++) {
        sockets_reopen(&clients->sockets, &clients->list[i], endpoints);
        check(quorate_use_region(&clients->list[i].client, host_member(sim, i)->region) == 0);
    }
    return clients;
}

void clients_free(struct clients *clients)
{
    if (!clients)
        return;
    for (uint32_t i = 0; i < clients->count; i++)
        sockets_reopen(&clients->sockets, &clients->list[i], 0);
    sockets_done(&clients->sockets);
    free(clients);
}
