// SPDX-License-Identifier: Apache-2.0
#include "node/io/frontend/port.h"

#include "base/check.h"
#include "node/data/hash.h"
#include "node/io/auth/admission.h"
#include "node/io/frontend/overtaken.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    UNREAD_MAX = 64 << 10, // bytes that a client may leave unread indefinitely
    // A connection is heavy if it has sent HEAVY_BYTES in large pieces. The sum halves each period.
    PERIOD_MS = 128,
    HEAVY_BYTES = 16 << 10,
    PIECE_BYTES = 512,
    BRIEF_MS = 100, // well below the shortest client timeout that is safe
    PROXY_MS = 60,  // that a proxy may take to pass a close on, with a tick of the kernel's clock
    ORPHANED_MS = TIMEOUT_MS_DEFAULT / 2, // after which a waiting write has its client confirmed
    COOL_MS = 50,
    RESUMED_MAX = 8,     // connections whose pause ends in one turn of the loop
    OVERDUE_MS_MAX = 250 // by which that limit may extend a pause
};

// ---- connections that others can overtake -------------------------------------------------------

static void watcher_update(struct port_conn *conn)
{
    struct write_order *order = &conn->port->loop->order;

    order->watchers -= conn->is_watcher;
    conn->is_watcher = conn->login || conn->followed_ms || conn->is_suspect;
    order->watchers += conn->is_watcher;
}

void port_conn_time_end(struct port_conn *conn)
{
    struct stream_end end;

    if (conn->left_ms)
        return;
    end = stream_end_time(&conn->stream);
    conn->left_ms = end.earliest_ms > conn->connected_ms + PROXY_MS ? end.earliest_ms - PROXY_MS
                                                                    : conn->connected_ms;
    conn->ended_ms = end.latest_ms;
    conn->is_batch = !conn->stream.tls && end.latest_ms < conn->connected_ms + BRIEF_MS &&
                     stream_end_delay_ms(&conn->stream) < PORT_BATCH_END_MS;
}

// The client of a batch has not timed out, so other writes of its keys are merely concurrent.
static void suspect(struct port_conn *conn)
{
    port_conn_time_end(conn);
    conn->is_suspect = !conn->is_batch;
    watcher_update(conn);
}

void port_conn_follow(struct port_conn *conn)
{
    uv_os_fd_t fd;

    // A TLS close would discard the waiting input. A half-close ends the stream only after it.
    if (port_conn_is_last_offer(conn) && !uv_fileno((uv_handle_t *)&conn->stream.handle, &fd)) {
        (void)shutdown(fd, SHUT_RD);
        conn->stream.tls->is_over = false;
    }
    conn->is_following = true;
    conn->served_ms = conn->stream.hub->running_ms; // the default timeout starts after the wait
    if (!conn->followed_ms)
        conn->followed_ms = conn->stream.hub->running_ms;
    watcher_update(conn);
    port_conn_cool(conn);
}

// ---- requests and logins ------------------------------------------------------------------------

static void requester_name(struct requester *requester, const char *api)
{
    requester->api = api;
    requester->id = hash_64(slice_of_text(requester->host)) + hash_64(slice_of_text(api));
}

static void requester_init(struct port_conn *conn)
{
    struct requester *requester = &conn->requester;
    char address[ADDRESS_TEXT];
    const char *colon = strrchr(peer_text(&conn->stream, address), ':');

    if (colon) {
        snprintf(requester->host, sizeof requester->host, "%.*s", (int)(colon - address), address);
        requester->port = (uint16_t)strtoul(colon + 1, NULL, 10);
    }
    requester_name(requester, conn->port->protocol->api);
}

struct requester port_conn_requester(const struct port_conn *conn, const char *api)
{
    struct requester requester = conn->requester;

    requester_name(&requester, api);
    return requester;
}

const char *port_conn_admit(struct port_conn *conn)
{
    const struct port *port = conn->port;
    const char *why = admission_of_client(port->loop, port->protocol->name, &conn->stream);

    conn->is_admitted = !why;
    login_by_certificate(&conn->user, &conn->stream);
    return why;
}

static void on_login(void *holder, const struct login_user *user)
{
    struct port_conn *conn = holder;

    conn->login = NULL;
    conn->was_held = true;
    if (stream_remote(&conn->stream) == REMOTE_ENDED)
        suspect(conn);
    watcher_update(conn);
    conn->port->protocol->logged_in(conn, user);
}

enum login_state port_conn_login(struct port_conn *conn, struct slice name, struct slice password,
                                 struct login_user *out)
{
    struct login_question question = {.port = conn->port->protocol->name,
                                      .stream = &conn->stream,
                                      .name = name,
                                      .password = password,
                                      .done = on_login,
                                      .holder = conn};
    enum login_state state = logins_ask(conn->port->logins, &question, out, &conn->login);

    watcher_update(conn);
    return state;
}

// A bulk client can have minutes of work in its socket. If it has named no timeout, only the time
// since its pipeline last advanced counts.
static uint64_t waited_ms(const struct port_conn *conn, uint32_t timeout_ms)
{
    uint64_t stopped_ms = conn->stream.hub->running_ms - conn->served_ms;

    if (conn->followed_ms && stopped_ms < port_conn_orphaned_ms(conn))
        stopped_ms = port_conn_orphaned_ms(conn);
    return !timeout_ms && stopped_ms < conn->stream.wait.ms ? stopped_ms : conn->stream.wait.ms;
}

bool port_conn_is_late(const struct port_conn *conn, uint32_t timeout_ms)
{
    uint32_t limit_ms = timeout_ms ? timeout_ms : TIMEOUT_MS_DEFAULT;

    return conn->stream.is_stale || waited_ms(conn, timeout_ms) >= limit_ms - limit_ms / 4;
}

bool port_conn_is_denied(const struct port_conn *conn, const struct request *request)
{
    struct identity who = login_identity(&conn->user);
    const char *why;

    return node_refusal(conn->port->loop->turn.node, &who, request, &why) == ERR_DENIED;
}

bool port_conn_deduct_wait(const struct port_conn *conn, struct request *request)
{
    uint32_t timeout_ms = request->timeout_ms ? request->timeout_ms : TIMEOUT_MS_DEFAULT;

    if (!method_writes(request->method))
        return true;
    // A wrong password always takes a second, and its client must hear DENIED instead of "retry".
    if (port_conn_is_late(conn, request->timeout_ms))
        return port_conn_is_denied(conn, request);
    request->timeout_ms = timeout_ms - (uint32_t)waited_ms(conn, request->timeout_ms);
    return true;
}

bool port_conn_ask(struct port_conn *conn, struct event *event, uint32_t id, bool is_silent)
{
    const struct port *port = conn->port;

    event->ticket = tickets_add(port->tickets, &conn->tickets, conn, id);
    if (!event->ticket)
        return false;
    event->requester = &conn->requester;
    if (is_silent)
        tickets_find(port->tickets, event->ticket)->silent = true;
    if (conn->claimed_ms && method_writes(event->request->method))
        tickets_find(port->tickets, event->ticket)->has_claim = true;
    loop_ask(port->loop, port->protocol->name, &conn->stream, event);
    return true;
}

void port_conn_get(struct port_conn *conn, struct quick_get *gets, uint32_t count)
{
    struct tickets *tickets = conn->port->tickets;
    size_t unsent = stream_unsent(&conn->stream);
    struct event event = {.kind = EVENT_GETS,
                          .gets = gets,
                          .get_count = count,
                          .requester = &conn->requester,
                          .get_room = unsent < PORT_UNSENT_MAX ? PORT_UNSENT_MAX - unsent : 0,
                          .who = login_identity(&conn->user)};

    for (uint32_t i = 0; i < count; i++) {
        if (gets[i].r != 1)
            gets[i].ticket = tickets_add(tickets, &conn->tickets, conn, gets[i].id);
    }
    loop_step(conn->port->loop, &event);
    if (count && gets->is_answered)
        conn->served_ms = conn->stream.hub->running_ms;
    for (uint32_t i = 0; i < count; i++) {
        if (gets[i].ticket && !gets[i].is_held)
            tickets_remove(tickets, &conn->tickets, tickets_find(tickets, gets[i].ticket));
    }
}

struct audit_source port_conn_source(const struct port_conn *conn)
{
    return (struct audit_source){conn->port->protocol->name, &conn->stream,
                                 login_identity(&conn->user).user};
}

// Small replies in a pipeline stay small for the ledger, unless the client leaves them unread.
bool port_conn_reserve(struct port_conn *conn, size_t size)
{
    struct stream *stream = &conn->stream;
    size_t unsent = stream_unsent(stream);
    size_t held = unsent > 2 * PORT_UNSENT_MAX || unsent < LEDGER_TINY ? unsent : LEDGER_TINY;

    if (!account_admits(stream->account, held, size))
        return false;
    buffer_reserve(stream_output(stream), size);
    stream_account(stream);
    return true;
}

// ---- cooling down -------------------------------------------------------------------------------

static void cooling_end(struct port_conn *conn)
{
    if (conn->cool_until_ms)
        TAILQ_REMOVE(&conn->port->cooling, conn, cooling);
    conn->cool_until_ms = 0;
}

void port_conn_resume(struct port_conn *conn)
{
    cooling_end(conn);
    conn->port->protocol->cooled(conn);
}

static void on_cooling_timer(uv_timer_t *timer);

static void cooling_arm(struct port *port)
{
    const struct port_conn *first = TAILQ_FIRST(&port->cooling);
    uint64_t now_ms = loop_now_us() / 1000;

    if (!first)
        return;
    uv_update_time(&port->loop->uv);
    uv_timer_start(&port->cooling_timer, on_cooling_timer,
                   first->cool_until_ms > now_ms ? first->cool_until_ms - now_ms : 1, 0);
}

// An admitted request needs several turns of the loop. If each turn also refused the backlog of
// every connection, the turns would become so long that all admitted requests time out. The extra
// wait is bounded, because a client that times out closes its connection with all its requests.
static void on_cooling_timer(uv_timer_t *timer)
{
    struct port *port = timer->data;
    uint64_t now_ms = loop_now_us() / 1000;
    struct port_conn *conn;

    for (int resumed = 0; (conn = TAILQ_FIRST(&port->cooling)); resumed++) {
        if (now_ms < conn->cool_until_ms + (resumed < RESUMED_MAX ? 0 : OVERDUE_MS_MAX))
            break;
        port_conn_resume(conn);
    }
    cooling_arm(port);
}

// All pauses are equally long, so appending keeps the list in order.
void port_conn_cool(struct port_conn *conn)
{
    struct port *port = conn->port;
    bool is_first = TAILQ_EMPTY(&port->cooling);

    if (conn->cool_until_ms)
        return;
    conn->cool_until_ms = loop_now_us() / 1000 + COOL_MS;
    TAILQ_INSERT_TAIL(&port->cooling, conn, cooling);
    if (is_first)
        cooling_arm(port);
}

// A read that stops at a mark takes the input of only one sweep. If a pause followed each such
// read, input could arrive faster than it is refused, until every request timed out in the socket.
void port_conn_overloaded(struct port_conn *conn)
{
    conn->has_refusal = true;
    if (conn->stream.closing || conn->stream.finishing || conn->stream.wait.is_at_mark)
        return;
    port_conn_cool(conn);
    if (!conn->is_taking)
        stream_pause(&conn->stream);
}

// ---- taking turns -------------------------------------------------------------------------------

static void on_turn(struct loop_due *due)
{
    struct port_conn *conn = (void *)((char *)due - offsetof(struct port_conn, turn));

    conn->has_turn = true;
    if (!conn->port->protocol->may_read(conn)) // the protocol resumes it later
        return;
    stream_resume(&conn->stream);
    hub_resume(conn->stream.hub);
}

// Otherwise each hop of a light client's request would wait until the pipelines of all other
// connections have been read. The pieces of one large request cost little, and would hold their
// memory for longer if each had to wait.
static size_t take_in_turn(struct port_conn *conn, struct slice bytes)
{
    struct loop *loop = conn->port->loop;
    uint64_t periods = loop->hub.now_ms / PERIOD_MS - conn->period;
    size_t taken;

    conn->period_bytes = periods < 32 ? conn->period_bytes >> periods : 0;
    conn->period += periods;
    if (!conn->has_turn && !port_conn_is_last_offer(conn) && !conn->stream.uploaded &&
        conn->period_bytes + bytes.size > HEAVY_BYTES) {
        stream_pause(&conn->stream);
        loop_yield(loop, &conn->turn);
        return 0;
    }
    conn->has_turn = false;
    taken = conn->port->protocol->take(&conn->stream, bytes);
    conn->period_bytes += taken;
    return taken;
}

// ---- input of a closed connection ---------------------------------------------------------------

// Whether other processes have served clients while this input waited, for a reason other than its
// own pipeline. A single process that stalls reads its sockets in the order of their arrival.
static bool has_fallen_behind(const struct port_conn *conn)
{
    const struct stream *stream = &conn->stream;
    bool has_advanced = stream->hub->running_ms - conn->served_ms <= stream->wait.ms;

    return conn->port->listener.is_shared && !has_advanced &&
           (stream->wait.ms >= PORT_CLOSE_GRACE_MS || hub_has_stalled(stream->hub));
}

// A closed socket answers a reply with a reset, and a half-closed one acknowledges it.
static bool reply_is_under_way(const struct port_conn *conn)
{
    return !stream_is_acknowledged(&conn->stream) ||
           (conn->port->listener.is_shared && conn->port->protocol->is_busy(conn));
}

// Returns whether the input must still wait. A confirmed client gets its whole default timeout.
static bool awaits_confirmation(struct port_conn *conn)
{
    if (conn->end < END_CONFIRMING && port_conn_orphaned_ms(conn) >= ORPHANED_MS &&
        port_conn_can_confirm(conn))
        conn->end = END_CONFIRMING;
    if (conn->end != END_CONFIRMING)
        return false;
    conn->end = port_conn_confirm(conn);
    if (conn->end == END_HALF_CLOSED) {
        conn->is_batch = true;
        conn->is_suspect = false;
        conn->served_ms = conn->stream.hub->running_ms;
        watcher_update(conn);
    }
    return conn->end == END_CONFIRMING;
}

// Decides about input that has waited. A client that has closed its connection may have written
// again through another, so its input waits further only for a reply that will tell a close from a
// half-close. Returns whether the protocol may take the input now.
static bool delayed_input_admit(struct port_conn *conn)
{
    struct stream *stream = &conn->stream;
    enum stream_remote remote = stream_remote(stream);
    bool is_last = port_conn_is_last_offer(conn);

    if (remote == REMOTE_GONE) {
        stream_close(stream, UV_ECONNRESET);
        return false;
    }
    if ((remote == REMOTE_ENDED || is_last) && conn->end <= END_SEEN) {
        conn->end = END_SEEN;
        if (conn->followed_ms || has_fallen_behind(conn))
            suspect(conn);
    }
    conn->was_held = conn->is_following = false;
    if (!is_last && awaits_confirmation(conn)) {
        port_conn_cool(conn);
        stream_pause(stream);
        return false;
    }
    stream->is_stale |= conn->end == END_OVERTAKEN;
    if (is_last || (conn->end != END_SEEN && conn->end != END_PROBING))
        return true;
    if (reply_is_under_way(conn) || (conn->end == END_PROBING && conn->cool_until_ms)) {
        conn->end = END_PROBING;
        port_conn_cool(conn);
        stream_pause(stream);
        return false;
    }
    if (conn->end == END_PROBING)
        conn->end = END_HALF_CLOSED;
    return true;
}

static size_t input_take(struct port_conn *conn, struct slice bytes)
{
    const struct node *node = conn->port->loop->turn.node;

    if (bytes.size > PIECE_BYTES && conn->end != END_SEEN && node && node_is_contended(node))
        return take_in_turn(conn, bytes);
    return conn->port->protocol->take(&conn->stream, bytes);
}

static size_t on_input(struct stream *stream, struct slice bytes)
{
    struct port_conn *conn = (struct port_conn *)stream;
    size_t taken;

    if (stream->wait.ms < PORT_CLOSE_GRACE_MS && !conn->was_held && !conn->is_following &&
        !conn->followed_ms && !conn->end &&
        !(hub_has_stalled(stream->hub) && conn->port->listener.is_shared))
        return input_take(conn, bytes);
    port_conn_enqueue(conn, NULL);
    taken = delayed_input_admit(conn) ? input_take(conn, bytes) : 0;
    if (stream->finishing)
        port_conn_release(conn);
    if (taken && conn->followed_ms) {
        conn->followed_ms = conn->is_following ? stream->hub->running_ms : 0;
        watcher_update(conn);
    }
    return taken;
}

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

    if (conn->probes.withheld)
        (void)stream_output(stream); // schedules a flush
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

__attribute__((noinline)) static void on_slow_answer(struct port_conn *conn, struct ticket *ticket,
                                                     const struct reply *reply)
{
    requester_keep(reply->slow_client, &conn->requester, login_identity(&conn->user).user);
    conn->port->protocol->answer(conn, ticket, reply);
}

static void on_answer(void *holder, struct ticket *ticket, const struct reply *reply)
{
    struct port_conn *conn = holder;

    if (reply->err != ERR_TIMEOUT && reply->err != ERR_UNAVAILABLE)
        conn->served_ms = conn->stream.hub->running_ms;
    if (reply->slow_client)
        on_slow_answer(conn, ticket, reply);
    else
        conn->port->protocol->answer(conn, ticket, reply);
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
    while (!conn->number)
        conn->number = ++port->loop->order.last_number;
    conn->tickets.answer = on_answer;
    conn->turn.run = on_turn;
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
    conn->connected_ms = stream_connected_ms(&conn->stream);
    stream_keep_alive_idle(&conn->stream);
    departures_watch(conn);
    requester_init(conn);
    if (is_full)
        refuse(conn);
    // Its client has given up during a stall, and may have written again on an older connection.
    else if (stream_end_delay_ms(&conn->stream) >= PORT_BATCH_END_MS) {
        if (stream_remote(&conn->stream) != REMOTE_OPEN && protocol->is_writing)
            port_conn_depart(conn);
        stream_read_now(&conn->stream);
    }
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

void port_conn_cancel(struct port_conn *conn)
{
    struct port *port = conn->port;
    struct event event = {.kind = EVENT_CLIENT_GONE};

    while ((event.ticket = tickets_first(port->tickets, &conn->tickets))) {
        tickets_remove(port->tickets, &conn->tickets, tickets_find(port->tickets, event.ticket));
        loop_step(port->loop, &event);
    }
}

void port_conn_revoke(struct port_conn *conn)
{
    struct buffer names = {0}; // any step can answer and remove other tickets

    tickets_name(conn->port->tickets, &conn->tickets, &names);
    for (size_t at = 0; at < names.size; at += sizeof(uint64_t)) {
        struct event event = {.kind = EVENT_REVOKE};

        memcpy(&event.ticket, names.data + at, sizeof event.ticket);
        loop_step(conn->port->loop, &event);
    }
    buffer_done(&names);
}

void port_conn_free(struct port_conn *conn)
{
    struct port *port = conn->port;

    if (conn->claimed_ms)
        port_conn_unclaim(conn);
    port_conn_cancel(conn);
    port_conn_enqueue(conn, NULL);
    port_conn_wake_followers(conn);
    port->protocol->done(conn);
    login_forget(conn->login);
    loop_forget(port->loop, &conn->turn);
    cooling_end(conn);
    port->loop->order.watchers -= conn->is_watcher;
    if (conn->departed_ms)
        TAILQ_REMOVE(&port->departed, conn, departure);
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
    int err = protocol->is_writing ? departures_open(port) : 0;

    if (err) {
        buffer_add_format(why, "cannot serve %s: %s", protocol->clients, uv_strerror(err));
        return ERR_CONNECT;
    }
    port->protocol = protocol;
    port->calls = (struct stream_calls){.take = on_input,
                                        .sending = confirm_on_sending,
                                        .sent = on_sent,
                                        .ended = on_ended,
                                        .closed = protocol->closed ? protocol->closed : on_closed};
    TAILQ_INIT(&port->all);
    TAILQ_INIT(&port->cooling);
    TAILQ_INIT(&port->departed);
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
        bool has_output =
            stream_unsent(&conn->stream) || conn->probes.withheld || conn->end == END_CONFIRMING;

        if (port->protocol->is_busy(conn) || (!conn->stream.closing && has_output))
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
