// SPDX-License-Identifier: Apache-2.0
// Bytes wait in a queue for each direction, and events of the front end deliver them. While clients
// are cut off from a node those events are lost, so the bytes arrive with later ones or never.
#include "sim/faults/native/sockets.h"

#include "base/check.h"
#include "node/wire/client.h"
#include "sim/cluster/world/host.h"

#include <stdlib.h>

enum { RESET_ONE_IN = 50, SPLIT_ONE_IN = 8 };

struct connection {
    struct sockets *sockets;
    struct link *link;
    uint32_t node;
    bool is_closed, is_reset, is_old, is_declining;
    struct buffer output, to_node, to_client;
    size_t arrived; // of to_client
    uint64_t handed;
};

static struct sim *sim_of(const struct sockets *sockets)
{
    return sockets->frontend->setup.sim;
}

// Prepares an event for the link. False if the client has closed it.
static bool event_begin(struct connection *conn)
{
    if (!conn->is_closed)
        conn->link->client->now_us = sim_now_us(sim_of(conn->sockets));
    return !conn->is_closed;
}

struct slice sockets_pad(struct sockets *sockets, struct buffer *value)
{
    enum { PADDING = 70000, PAD_ONE_IN = 6 };

    if (sockets->is_faulty && !rng_below(&sockets->rng, PAD_ONE_IN)) {
        memset(buffer_reserve(value, PADDING), 0, PADDING);
        value->size += PADDING;
    }
    return buffer_slice(value);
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

// Delivers so many more bytes; 0: all.
static void client_notify(struct connection *conn, uint64_t size)
{
    frontend_return(conn->sockets->frontend, conn->node,
                    (struct frontend_call){client_receives, conn, size});
}

static void node_replies(void *data, uint64_t tag_and_id, const struct reply *reply)
{
    struct connection *conn = data;
    struct sockets *sockets = conn->sockets;
    struct reply sent = *reply;
    struct buffer padded = {0};
    struct version version;

    if (tag_and_id >> 32)
        sockets->put_answered(sockets, tag_and_id >> 32, reply);
    sent.owners_option &= !conn->is_old;
    if (reply_kv(reply)->version_count == 1) {
        version = *reply->kv.versions;
        buffer_add_slice(&padded, version.value);
        version.value = sockets_pad(sockets, &padded);
        sent.kv.versions = &version;
    }
    reply_encode((uint32_t)tag_and_id, &sent, &conn->to_client);
    buffer_done(&padded);
    conn->is_reset |= sockets->is_faulty && !rng_below(&sockets->rng, RESET_ONE_IN);
    if (!rng_below(&sockets->rng, SPLIT_ONE_IN))
        client_notify(conn, 1 + rng_below(&sockets->rng, conn->to_client.size));
    client_notify(conn, 0);
}

void sockets_crashed(struct sockets *sockets, uint32_t node)
{
    for (uint64_t number = 1; number <= sockets->connections.count; number++) {
        struct connection *conn = table_find(&sockets->connections, number);

        conn->is_reset |= conn->node == node;
        if (conn->node == node && !conn->is_closed)
            client_notify(conn, 0);
    }
}

// ---- towards the node ---------------------------------------------------------------------------

static void frame_serve(struct connection *conn, struct slice frame)
{
    struct wire_decoder decoder = {0};
    struct wire_request wire;
    struct reader value;
    uint64_t tag;

    check(request_decode(frame, &decoder, &wire) == 0 && !wire.refused);
    value = reader_of(request_write(&wire.request)->value);
    tag = reader_u32(&value);
    if (tag) {
        wire.request.write.value.size = sizeof(uint32_t);
        conn->sockets->put_arrived(conn->sockets, tag);
        if (tag == conn->sockets->stall_tag)
            conn->sockets->stalled = conn;
    }
    if (conn->is_old && wire.request.owners)
        node_replies(conn, wire.id,
                     &(struct reply){.method = wire.request.method, .err = ERR_INVALID});
    else
        (void)frontend_ask_native(
            conn->sockets->frontend, conn->node,
            &(struct frontend_question){
                &wire.request, {.is_node = true}, node_replies, conn, tag << 32 | wire.id},
            &conn->is_declining);
    wire_decoder_done(&decoder);
}

static void node_receives(void *data, uint64_t is_new)
{
    struct connection *conn = data;
    struct rpc_scan scan;
    size_t size;

    conn->is_reset |= !host_node(sim_of(conn->sockets), conn->node);
    rpc_scan_init(&scan, REPLY_FRAME_MAX, REQUEST_VALUES_MAX);
    while (!conn->is_reset && conn != conn->sockets->stalled &&
           rpc_scan_more(&scan, buffer_slice(&conn->to_node), &size) == 0) {
        frame_serve(conn, slice_of(conn->to_node.data, size));
        buffer_drop(&conn->to_node, size);
    }
    if (is_new || conn->is_reset)
        client_notify(conn, 0);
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
    frontend_send(conn->sockets->frontend, conn->node,
                  (struct frontend_call){node_receives, conn, false});
}

void sockets_resume(struct sockets *sockets)
{
    struct connection *conn = sockets->stalled;

    sockets->stall_tag = 0;
    sockets->stalled = NULL;
    if (conn)
        frontend_send(sockets->frontend, conn->node,
                      (struct frontend_call){node_receives, conn, true});
}

// ---- the client's actions -----------------------------------------------------------------------

uint32_t sockets_node_at(const struct sockets *sockets, const char *address)
{
    uint32_t node = 0;

    while (strcmp(host_member(sim_of(sockets), node)->client_address, address) != 0) {
        node += 1;
        check(node < sim_nodes(sim_of(sockets)));
    }
    return node;
}

static void on_connect(struct link *link, const char *address)
{
    struct sockets *sockets = ((struct socket_client *)link->client)->sockets;
    struct connection *conn = memory_new(sizeof *conn);

    *conn = (struct connection){
        .sockets = sockets, .link = link, .node = sockets_node_at(sockets, address)};
    conn->is_old = sockets->old_nodes >> conn->node & 1;
    link->io = conn;
    table_set(&sockets->connections, sockets->connections.count + 1, conn);
    link_resolved(link);
    frontend_send(sockets->frontend, conn->node, (struct frontend_call){node_receives, conn, true});
}

static struct buffer *on_output(struct link *link)
{
    struct connection *conn = link->io;

    if (!conn->output.size)
        sim_call(sim_of(conn->sockets), link->client->now_us + 1, flush, conn, 0);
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
    client->client.now_us = sim_now_us(sim_of(client->sockets));
    client_tick(&client->client);
}

static void on_wake(struct quorate_client *machine, uint64_t due_ms)
{
    struct socket_client *client = (struct socket_client *)machine;

    client->wake_ms = due_ms;
    if (due_ms != UINT64_MAX)
        sim_call(sim_of(client->sockets),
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
        client->client.now_us = sim_now_us(sim_of(sockets));
        calls_close(&client->client);
        client_done(&client->client);
    }
    *client = (struct socket_client){.sockets = nodes ? sockets : NULL};
    if (!nodes)
        return;
    for (; nodes; nodes &= nodes - 1)
        buffer_add_format(
            &endpoints, "%s,",
            host_member(sim_of(sockets), (uint32_t)__builtin_ctzll(nodes))->client_address);
    buffer_add_u8(&endpoints, 0);
    check(client_init(&client->client, (const char *)endpoints.data, NULL, &driver,
                      rng_u64(&sockets->rng)) == 0);
    buffer_done(&endpoints);
}

void sockets_call(struct socket_client *client, struct ask ask, struct quorate_done done)
{
    client->client.now_us = sim_now_us(sim_of(client->sockets));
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
