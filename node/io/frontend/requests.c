// SPDX-License-Identifier: Apache-2.0
// Passes a connection's logins and requests on, and their replies back to its protocol.
#include "node/data/hash.h"
#include "node/io/auth/admission.h"
#include "node/io/frontend/port_private.h"

#include <stdio.h>
#include <stdlib.h>

static void requester_name(struct requester *requester, const char *api)
{
    requester->api = api;
    requester->id = hash_64(slice_of_text(requester->host)) + hash_64(slice_of_text(api));
}

void requester_init(struct port_conn *conn)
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
    departures_on_login(conn);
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

    if (state == LOGIN_LATER && conn->port->protocol->is_probed)
        confirm_on_login(conn);
    return state;
}

// A bulk client can have minutes of work in its socket. If it has named no timeout, only the time
// since its pipeline last advanced counts.
static uint64_t waited_ms(const struct port_conn *conn, uint32_t timeout_ms)
{
    uint64_t since_ms = conn->served_ms > conn->put_off_ms ? conn->served_ms : conn->put_off_ms;
    uint64_t stopped_ms = conn->stream.hub->running_ms - since_ms;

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
    if (conn->client == CLIENT_GAVE_UP || port_conn_is_late(conn, request->timeout_ms))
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
    if (port_records_writes(port) && event->kind == EVENT_REQUEST)
        confirm_on_request(conn, event->request);
    if (is_silent)
        tickets_find(port->tickets, event->ticket)->silent = true;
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

__attribute__((noinline)) static void on_slow_answer(struct port_conn *conn, struct ticket *ticket,
                                                     const struct reply *reply)
{
    requester_keep(reply->slow_client, &conn->requester, login_identity(&conn->user).user);
    conn->port->protocol->answer(conn, ticket, reply);
}

void requests_on_answer(void *holder, struct ticket *ticket, const struct reply *reply)
{
    struct port_conn *conn = holder;

    if (reply->err != ERR_TIMEOUT && reply->err != ERR_UNAVAILABLE)
        conn->served_ms = conn->stream.hub->running_ms;
    if (reply->slow_client)
        on_slow_answer(conn, ticket, reply);
    else
        conn->port->protocol->answer(conn, ticket, reply);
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
