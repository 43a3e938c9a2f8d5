// SPDX-License-Identifier: Apache-2.0
// A client whose own timeout is shorter than the node's closes its connection and writes again,
// while its first write may still wait for a silent owner. Later writes of that key therefore wait
// until the node has ended the first, after which it cannot start any more.
//
// A connection is often not read while its request runs, so a second epoll set reports its end.
#include "node/io/frontend/port.h"

#include <errno.h>
#include <sys/epoll.h>
#include <unistd.h>

enum { FOLLOWERS_MAX = 16, CHAIN_MS_MAX = 100 }; // see port_conn_wake_followers

void port_conn_depart(struct port_conn *conn)
{
    if (conn->departed_ms)
        return;
    conn->departed_ms = loop_now_us() / 1000;
    TAILQ_INSERT_TAIL(&conn->port->departed, conn, departure);
}

// With TLS, the last bytes are usually those of the close itself, so their time says nothing.
static void end_note(struct port_conn *conn, bool is_reset)
{
    bool has_waited = stream_end_delay_ms(&conn->stream) >= PORT_BATCH_END_MS;

    if (conn->port->protocol->is_busy(conn) || conn->stream.paused)
        port_conn_time_end(conn);
    if (!has_waited && !is_reset && !conn->stream.tls)
        return;
    port_conn_depart(conn);
    if (!conn->end && conn->port->protocol->is_busy(conn))
        conn->end = END_SEEN; // the rest of its pipeline runs only if it still listens
}

static void on_ends(uv_poll_t *handle, int status, int ready)
{
    enum { EVENTS_MAX = 64 };
    const struct port *port = handle->data;
    struct epoll_event events[EVENTS_MAX];
    int count;

    (void)status;
    (void)ready;
    do {
        count = epoll_wait(port->ends_fd, events, EVENTS_MAX, 0);
        for (int i = 0; i < count; i++)
            end_note(events[i].data.ptr, events[i].events & EPOLLERR);
    } while (count == EVENTS_MAX);
}

int departures_open(struct port *port)
{
    int fd = epoll_create1(EPOLL_CLOEXEC);
    int err = fd < 0 ? -errno : uv_poll_init(&port->loop->uv, &port->ends, fd);

    if (err) {
        if (fd >= 0)
            close(fd);
        return err;
    }
    port->ends_fd = fd;
    port->ends.data = port;
    return uv_poll_start(&port->ends, UV_READABLE, on_ends);
}

void departures_close(struct port *port)
{
    if (!port->ends.data)
        return;
    uv_close((uv_handle_t *)&port->ends, NULL);
    close(port->ends_fd);
    port->ends.data = NULL;
}

// Closing the socket removes it from the set, before its connection is freed.
void departures_watch(struct port_conn *conn)
{
    struct epoll_event event = {.events = EPOLLRDHUP | EPOLLONESHOT, .data.ptr = conn};
    uv_os_fd_t fd;

    if (conn->port->ends.data && !uv_fileno((uv_handle_t *)&conn->stream.handle, &fd))
        (void)epoll_ctl(conn->port->ends_fd, EPOLL_CTL_ADD, fd, &event);
}

void port_conn_enqueue(struct port_conn *conn, struct port_conns *queue)
{
    struct port_conn *earlier;
    size_t passed = 0;

    if (conn->queue)
        TAILQ_REMOVE(conn->queue, conn, queued);
    conn->queue = queue;
    if (!queue)
        return;
    TAILQ_FOREACH_REVERSE(earlier, queue, port_conns, queued) {
        if (earlier->stream.wait.arrived_ms <= conn->stream.wait.arrived_ms ||
            ++passed > FOLLOWERS_MAX) {
            TAILQ_INSERT_AFTER(queue, earlier, conn, queued);
            return;
        }
    }
    TAILQ_INSERT_HEAD(queue, conn, queued);
}

// Followers that have departed too run one at a time, so a long chain of them would make the live
// clients behind it time out and extend it. Beyond the limits, each follower therefore resumes when
// its own pause ends, and may overtake the others. Other connections are never postponed for the
// followers, because a stalled process must read its sockets in arrival order.
void port_conn_wake_followers(struct port_conn *conn)
{
    uint64_t now_ms = conn->stream.hub->running_ms;
    uint64_t chain_ms = conn->chain_ms ? conn->chain_ms : now_ms;
    struct port_conn *next;
    size_t count = 0;
    bool wakes;

    TAILQ_FOREACH(next, &conn->followers, queued) {
        count++;
    }
    wakes = count <= FOLLOWERS_MAX && now_ms < chain_ms + CHAIN_MS_MAX && !conn->port->is_closed;
    while ((next = TAILQ_FIRST(&conn->followers))) {
        next->chain_ms = next->departed_ms ? chain_ms : 0;
        port_conn_enqueue(next, NULL);
        if (wakes)
            port_conn_resume(next);
    }
}

bool port_conn_must_follow(struct port_conn *conn, void *write)
{
    struct port_conn *other;

    if (conn->stream.is_stale || port_conn_is_last_offer(conn))
        return false;
    TAILQ_FOREACH(other, &conn->port->departed, departure) {
        bool listens =
            other->end == END_HALF_CLOSED && !other->is_suspect && !other->stream.closing;

        if (other != conn && !listens && conn->port->protocol->is_writing(other, write)) {
            port_conn_follow(conn);
            port_conn_enqueue(conn, &other->followers);
            return true;
        }
    }
    return false;
}
