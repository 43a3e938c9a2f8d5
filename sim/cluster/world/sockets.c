// SPDX-License-Identifier: Apache-2.0
// Bytes wait in a queue for each direction, and the carrier's events deliver them. If it loses an
// event, the bytes arrive with a later one or never.
#include "sim/cluster/world/sockets.h"

#include "base/check.h"

#include <stdlib.h>

// Prepares an event for the link. False if the client has closed it.
static bool event_begin(struct connection *conn)
{
    if (!conn->is_closed)
        conn->link->client->now_us = sim_now_us(conn->sockets->sim);
    return !conn->is_closed;
}

// ---- towards the client -------------------------------------------------------------------------

static void client_receives(void *data, uint64_t size)
{
    struct connection *conn = data;
    struct link *link = conn->link;
    size_t taken;

    if (conn == conn->sockets->stalled || !event_begin(conn))
        return;
    if (conn->is_reset) {
        link_fail(link, link->state < LINK_GREETING ? ERR_CONNECT : ERR_CLOSED, "reset");
    } else if (link->state < LINK_GREETING) {
        link_connected(link);
    } else if (conn->arrived < conn->to_client.size) {
        conn->arrived = size && conn->arrived + size < conn->to_client.size ? conn->arrived + size
                                                                            : conn->to_client.size;
        taken = link_received(link, slice_of(conn->to_client.data, conn->arrived));
        buffer_drop(&conn->to_client, taken);
        conn->arrived -= taken;
    }
}

void sockets_deliver(struct connection *conn, uint64_t size)
{
    conn->sockets->carrier->to_client(conn, (struct host_call){client_receives, conn, size});
}

void sockets_crashed(struct sockets *sockets, uint32_t node)
{
    for (uint64_t number = 1; number <= sockets->connections.count; number++) {
        struct connection *conn = table_find(&sockets->connections, number);

        conn->is_reset |= conn->node == node;
        if (conn->node == node && !conn->is_closed)
            sockets_deliver(conn, 0);
    }
}

// ---- towards the node ---------------------------------------------------------------------------

static void frame_serve(struct connection *conn, struct slice frame)
{
    struct wire_decoder decoder = {0};
    struct wire_request wire;

    check(request_decode(frame, &decoder, &wire) == 0 && !wire.refused);
    conn->sockets->carrier->serve(conn, &wire);
    wire_decoder_done(&decoder);
}

static void node_receives(void *data, uint64_t is_new)
{
    struct connection *conn = data;
    struct rpc_scan scan;
    size_t size;

    conn->is_reset |= !host_node(conn->sockets->sim, conn->node);
    rpc_scan_init(&scan, REPLY_FRAME_MAX, REQUEST_VALUES_MAX);
    while (!conn->is_reset && conn != conn->sockets->stalled &&
           rpc_scan_more(&scan, buffer_slice(&conn->to_node), &size) == 0) {
        frame_serve(conn, slice_of(conn->to_node.data, size));
        buffer_drop(&conn->to_node, size);
    }
    if (is_new || conn->is_reset)
        sockets_deliver(conn, 0);
}

static void flush(void *data, uint64_t unused)
{
    struct connection *conn = data;

    (void)unused;
    if (conn->is_closed)
        return;
    conn->handed += conn->output.size;
    buffer_add_slice(&conn->to_node, buffer_slice(&conn->output));
    conn->output.size = 0;
    conn->sockets->carrier->to_node(conn, (struct host_call){node_receives, conn, false});
}

void sockets_resume(struct sockets *sockets)
{
    struct connection *conn = sockets->stalled;

    sockets->stalled = NULL;
    if (conn)
        sockets->carrier->to_node(conn, (struct host_call){node_receives, conn, true});
}

// ---- the client's actions -----------------------------------------------------------------------

uint32_t sockets_node_at(const struct sockets *sockets, const char *address)
{
    uint32_t node = 0;

    while (strcmp(host_member(sockets->sim, node)->client_address, address) != 0) {
        node += 1;
        check(node < sim_nodes(sockets->sim));
    }
    return node;
}

static void on_connect(struct link *link, const char *address)
{
    struct socket_client *client = (struct socket_client *)link->client;
    struct sockets *sockets = client->sockets;
    struct connection *conn = memory_new(sizeof *conn);

    *conn = (struct connection){.sockets = sockets,
                                .client = client,
                                .link = link,
                                .number = (uint32_t)sockets->connections.count + 1,
                                .node = sockets_node_at(sockets, address)};
    link->io = conn;
    table_set(&sockets->connections, conn->number, conn);
    link_resolved(link);
    sockets->carrier->to_node(conn, (struct host_call){node_receives, conn, true});
}

static struct buffer *on_output(struct link *link)
{
    struct connection *conn = link->io;

    if (!conn->output.size)
        sim_call(conn->sockets->sim, link->client->now_us + 1, flush, conn, 0);
    return &conn->output;
}

static uint64_t on_handed(const struct link *link)
{
    return ((const struct connection *)link->io)->handed;
}

static void on_close(struct link *link)
{
    ((struct connection *)link->io)->is_closed = true;
}

static void tick(void *data, uint64_t due_ms)
{
    struct socket_client *client = data;

    if (!client->sockets || client->wake_ms != due_ms)
        return;
    client->client.now_us = sim_now_us(client->sockets->sim);
    client_tick(&client->client);
}

static void on_wake(struct quorate_client *machine, uint64_t due_ms)
{
    struct socket_client *client = (struct socket_client *)machine;

    client->wake_ms = due_ms;
    if (due_ms != UINT64_MAX)
        sim_call(client->sockets->sim,
                 due_ms > client_now_ms(machine) ? due_ms * 1000 : machine->now_us + 1, tick,
                 client, due_ms);
}

static void on_finish(struct quorate_client *client, struct quorate_done done,
                      const struct quorate_result *result)
{
    (void)client;
    done.call(done.data, result);
}

void sockets_reopen(struct sockets *sockets, struct socket_client *client, uint64_t nodes)
{
    static const struct client_driver driver = {on_connect, on_output, on_handed,
                                                on_close,   on_wake,   on_finish};
    struct buffer endpoints = {0};

    if (client->sockets) {
        client->client.now_us = sim_now_us(sockets->sim);
        calls_close(&client->client);
        client_done(&client->client);
    }
    *client = (struct socket_client){.sockets = nodes ? sockets : NULL};
    if (!nodes)
        return;
    for (; nodes; nodes &= nodes - 1)
        buffer_add_format(
            &endpoints, "%s,",
            host_member(sockets->sim, (uint32_t)__builtin_ctzll(nodes))->client_address);
    buffer_add_u8(&endpoints, 0);
    check(client_init(&client->client, (const char *)endpoints.data, NULL, &driver,
                      rng_u64(&sockets->rng)) == 0);
    buffer_done(&endpoints);
}

void sockets_call(struct socket_client *client, struct ask ask, struct quorate_done done)
{
    client->client.now_us = sim_now_us(client->sockets->sim);
    (void)calls_start(&client->client, &ask, done);
}

void sockets_done(struct sockets *sockets)
{
    struct connection *conn;
    size_t at = 0;

    while ((conn = table_next(&sockets->connections, &at))) {
        check(conn->is_closed);
        link_free(conn->link);
        buffer_done(&conn->output);
        buffer_done(&conn->to_node);
        buffer_done(&conn->to_client);
        free(conn);
    }
    table_done(&sockets->connections);
}
