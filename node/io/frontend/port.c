// SPDX-License-Identifier: Apache-2.0
// Opens and closes ports and their connections.
#include "node/io/frontend/port_private.h"

#include "base/check.h"
#include "node/io/config/settings.h"

#include <stdlib.h>

enum { UNREAD_MAX = 64 << 10 }; // bytes that a client may leave unread indefinitely

// ---- the life of a connection -------------------------------------------------------------------

static void on_sent(struct stream *stream)
{
    const struct port_conn *conn = (const struct port_conn *)stream;

    if (conn->port->protocol->may_read(conn))
        stream_resume(stream);
}

// The client sends nothing more, but may still wait for replies.
static void on_ended(struct stream *stream)
{
    struct port_conn *conn = (struct port_conn *)stream;

    port_conn_release(conn);
    if (!conn->port->protocol->is_busy(conn))
        stream_finish(stream);
}

static void refuse(struct port_conn *conn)
{
    struct port *port = conn->port;

    conn->is_refused = true;
    port->connections--;
    port->refused++;
    if (log_limit_pass(&port->log, loop_now_us()))
        log_warning("%s was refused: %u connections are open, the most that connections-max or the "
                    "file descriptor limit allows",
                    port->protocol->client, port->connections);
    port->protocol->refuse(conn);
}

// Takes over an accepted socket, or with -1 the connection that libuv has accepted.
static void conn_open(struct port *port, int fd)
{
    const struct protocol *protocol = port->protocol;
    bool is_full =
        port->connections >= port->connections_max && !(protocol->evict && protocol->evict(port));
    struct port_conn *conn = memory_new(protocol->size);

    conn->port = port;
    TAILQ_INIT(&conn->followers);
    conn->tickets.answer = requests_on_answer;
    conn->turn.run = pacing_on_turn;
    conn->stream.keep = protocol->keep;
    conn->stream.pressure = &port->loop->memory.of_clients;
    conn->stream.unread_max = UNREAD_MAX;
    conn->stream.stall_ms = port->loop->settings->stall_ms;
    conn->stream.takes_tls = conn->stream.wait.is_measured = true;
    port->connections++;
    TAILQ_INSERT_TAIL(&port->all, conn, entry);
    protocol->init(conn);
    stream_init(&conn->stream, &port->loop->hub, &port->calls);
    if (fd < 0 ? stream_accept(&conn->stream, (uv_stream_t *)&port->listener.tcp)
               : stream_adopt(&conn->stream, fd))
        return;
    stream_keep_alive_idle(&conn->stream);
    requester_init(conn);
    if (is_full)
        refuse(conn);
    else
        departures_watch(conn);
}

// Since version 1.45, libuv accepts only one connection in each loop iteration.
static void on_accept(struct listener *listener)
{
    enum { ACCEPTS_MAX = 512 }; // a full backlog
    uv_os_fd_t listening;

    conn_open(listener->data, -1);
    for (int i = 0; i < ACCEPTS_MAX && !uv_fileno((uv_handle_t *)&listener->tcp, &listening); i++) {
        int fd = accept4(listening, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);

        if (fd < 0)
            return;
        conn_open(listener->data, fd);
    }
}

void port_conn_free(struct port_conn *conn)
{
    struct port *port = conn->port;

    port_conn_cancel(conn);
    holds_forget(conn);
    port->protocol->done(conn);
    login_forget(conn->login);
    loop_forget(port->loop, &conn->turn);
    cooling_end(conn);
    if (conn->is_refused)
        port->refused--;
    else
        port->connections--;
    TAILQ_REMOVE(&port->all, conn, entry);
    free(conn);
}

static void on_closed(struct stream *stream)
{
    port_conn_free((struct port_conn *)stream);
}

// ---- ports --------------------------------------------------------------------------------------

int port_open(struct port *port, const struct protocol *protocol, const struct sockaddr *address,
              struct buffer *why)
{
    int err = protocol->writes ? departures_open(port) : 0;

    if (err) {
        buffer_add_format(why, "cannot serve %s: %s", protocol->clients, uv_strerror(err));
        return ERR_CONNECT;
    }
    port->protocol = protocol;
    port->calls = (struct stream_calls){.take = departures_on_input,
                                        .sending = protocol->is_probed ? confirm_on_sending : NULL,
                                        .sent = on_sent,
                                        .ended = on_ended,
                                        .closed = protocol->closed ? protocol->closed : on_closed};
    TAILQ_INIT(&port->all);
    TAILQ_INIT(&port->cooling);
    uv_timer_init(&port->loop->uv, &port->cooling_timer);
    port->cooling_timer.data = port;
    port->listener.what = protocol->clients;
    port->listener.accept = on_accept;
    port->listener.data = port;
    return listener_open(&port->listener, &port->loop->uv, address, why);
}

bool port_is_idle(const struct port *port)
{
    const struct port_conn *conn;

    TAILQ_FOREACH(conn, &port->all, entry) {
        bool owes_reply = stream_unsent(&conn->stream) || conn->probes.is_suspect;

        if (port->protocol->is_busy(conn) || (!conn->stream.closing && owes_reply))
            return false;
    }
    return true;
}

void port_stop(struct port *port)
{
    port->is_stopping = true;
    listener_stop(&port->listener);
}

void port_close(struct port *port)
{
    struct port_conn *conn;

    port_stop(port);
    departures_close(port);
    port->is_closed = true;
    TAILQ_FOREACH(conn, &port->all, entry) {
        stream_close(&conn->stream, 0);
    }
}
