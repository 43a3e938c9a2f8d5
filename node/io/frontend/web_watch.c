// SPDX-License-Identifier: Apache-2.0
// Drives a stream of server-sent events (node/http/watch.h). A stream is a series of `changes`
// requests with the client's identity, so permissions are checked for every page. The next page is
// requested only when the client has read most of the last one, so a slow reader costs one page.
#include "node/io/frontend/web.h"

#include "base/check.h"
#include "base/err.h"
#include "node/data/feed/feed_text.h"
#include "node/http/kv.h"
#include "node/io/loop/board.h"

#include <stdlib.h>

enum {
    CURSOR_MS = 1000, // between two cursors, at least
    IDLE_MS = 10000,  // a cursor is also the keep-alive, and a write detects a closed connection
    // A slow reader shows no progress until it has emptied a large part of its socket's buffer.
    STALL_MS = 600000
};

struct web_watch {
    struct loop_due due;
    struct web_conn *conn;
    struct request request;
    struct arena arena;      // of the request
    struct slice token;      // the bearer token, if the client authenticated with one
    struct buffer cursor;    // behind the events that were sent
    uint64_t cursor_ms;      // when a cursor was last sent; 0: the response has not begun
    size_t page_bytes;       // of a page that was dropped for lack of memory; 0: none was
    size_t reserved;         // charged for that page while it is requested again
    uint64_t shortages;      // of the ledger, when the stream last looked
    uint64_t short_until_ms; // until then, memory counts as short
    bool is_event_source;    // the client reconnects by itself, but only after status 200
    bool has_failed;         // the last request did
    bool owes_cursor;        // events have been sent since
};

static uint64_t now_ms(void)
{
    return loop_now_us() / 1000;
}

static struct watch_ids *ids_of(struct web *web)
{
    struct board *board = web->port.loop->settings->processes.board;

    if (!board && !web->watch_ids)
        web->watch_ids = memory_new(sizeof *web->watch_ids);
    return board ? &board->watch_ids : web->watch_ids;
}

void web_watch_forget(struct web_conn *conn)
{
    struct web_watch *watch = conn->watch;

    if (!watch)
        return;
    loop_forget(conn->base.port->loop, &watch->due);
    account_update(conn->base.stream.account, &watch->reserved, 0);
    arena_done(&watch->arena);
    buffer_done(&watch->cursor);
    free(watch);
    conn->watch = NULL;
}

static void cursor_send(struct web_watch *watch)
{
    watch_add_cursor(ids_of(watch->conn->web), buffer_slice(&watch->cursor),
                     stream_output(&watch->conn->base.stream));
    watch->cursor_ms = now_ms();
    watch->owes_cursor = false;
}

static void response_begin(struct web_watch *watch)
{
    struct http_response response = {.status = HTTP_STATUS_OK,
                                     .type = WATCH_TYPE,
                                     .headers = slice_of_text("X-Accel-Buffering: no\r\n"),
                                     .is_stream = true};

    web_respond(watch->conn, &response);
}

// Before the response has begun, an error is its status. Later it is the last event.
static void watch_fail(struct web_watch *watch, int err, struct slice text)
{
    struct web_conn *conn = watch->conn;
    bool is_event = watch->is_event_source && (err == ERR_GAP || feed_error_is_transient(err));

    if (watch->cursor_ms || is_event) {
        if (!watch->cursor_ms)
            response_begin(watch);
        if (watch->owes_cursor)
            cursor_send(watch);
        watch_add_error(err, text, stream_output(&conn->base.stream));
        conn->base.stream.stall_ms = conn->base.port->loop->settings->stall_ms;
        stream_finish(&conn->base.stream);
    } else if (err == ERR_DENIED) {
        web_deny(conn, text);
    } else {
        web_refuse(conn, kv_status(err), err_code(err),
                   arena_text(&watch->arena, "%.*s", (int)text.size,
                              text.size ? (const char *)text.data : ""));
    }
    web_watch_forget(conn);
}

// A failed request is repeated without a wait. If that fails too on a node that is cut off, only
// another node can continue.
static bool may_retry(const struct web_watch *watch, int err)
{
    return feed_error_is_transient(err) &&
           !(err == ERR_UNAVAILABLE && watch->has_failed &&
             node_is_cut_off(watch->conn->base.port->loop->turn.node));
}

// Escaping can multiply the size of a page, so the text is measured too. False: no memory.
static bool events_send(struct web_watch *watch, const struct reply *reply, size_t reserved)
{
    struct stream *stream = &watch->conn->base.stream;
    struct buffer text = {0};

    watch->page_bytes = reply_values_size(reply);
    if (watch->page_bytes > reserved && !account_admits(stream->account, 0, watch->page_bytes))
        return false;
    watch_add_events(&reply->feed, &text);
    watch->page_bytes = text.size;
    if (text.size <= reserved + LEDGER_TINY || account_admits(stream->account, 0, text.size)) {
        if (!watch->cursor_ms)
            response_begin(watch);
        buffer_add_slice(stream_output(stream), buffer_slice(&text));
        stream_account(stream);
        watch->page_bytes = 0;
    }
    buffer_done(&text);
    return !watch->page_bytes;
}

static void page_take(struct web_conn *conn, const struct reply *reply)
{
    struct web_watch *watch = conn->watch;
    bool is_first = !watch->cursor_ms;
    size_t reserved = watch->reserved;

    account_update(conn->base.stream.account, &watch->reserved, 0);
    if (reply->err && (is_first || !may_retry(watch, reply->err))) {
        watch_fail(watch, reply->err, reply->text);
        return;
    }
    watch->has_failed = reply->err;
    if (reply->err || !events_send(watch, reply, reserved)) {
        if (is_first || watch->page_bytes > conn->base.stream.account->ledger->ceiling)
            watch_fail(watch, ERR_OVERLOADED,
                       slice_of_text("no memory for the events (buffers-max)"));
        else
            port_conn_cool(&conn->base); // and asks for the same page again
        return;
    }
    watch->cursor.size = 0;
    buffer_add_slice(&watch->cursor, reply->after);
    watch->owes_cursor |= reply->feed.count > 0 || is_first;
    if (is_first)
        cursor_send(watch);
    loop_soon(conn->base.port->loop, &watch->due);
}

static void page_ask(struct web_watch *watch)
{
    struct port_conn *base = &watch->conn->base;
    uint64_t interval_ms = watch->owes_cursor ? CURSOR_MS : IDLE_MS;
    uint64_t passed_ms = now_ms() - watch->cursor_ms;
    struct event event = {
        .kind = EVENT_REQUEST, .request = &watch->request, .who = web_who(watch->conn)};

    if (passed_ms >= interval_ms)
        cursor_send(watch);
    watch->request.feed.wait_ms =
        (uint32_t)(passed_ms >= interval_ms ? IDLE_MS : interval_ms - passed_ms);
    if (watch->has_failed || watch->page_bytes)
        watch->request.feed.wait_ms = 0;
    watch->request.feed.cursor = buffer_slice(&watch->cursor);
    if (!port_conn_ask(base, &event, 0, false))
        port_conn_cool(base);
}

// The node checks a password's validity with each request, but it knows nothing of tokens.
static bool token_is_valid(const struct web_watch *watch)
{
    struct slice name;

    return access_keys_read_token(&watch->conn->base.port->logins->keys, watch->token, &name);
}

// While memory is short, the usual stall timeout applies.
static void stall_timeout_set(struct web_watch *watch)
{
    struct port_conn *base = &watch->conn->base;
    uint64_t usual_ms = base->port->loop->settings->stall_ms;
    uint64_t shortages = base->stream.account->ledger->shortages;

    if (shortages != watch->shortages)
        watch->short_until_ms = now_ms() + usual_ms / 4;
    watch->shortages = shortages;
    base->stream.stall_ms =
        now_ms() < watch->short_until_ms || usual_ms > STALL_MS ? usual_ms : STALL_MS;
}

// Reserving the memory first keeps all waiting streams from reading a page that only one can send.
static bool page_reserve(struct web_watch *watch)
{
    struct account *account = watch->conn->base.stream.account;

    if (!watch->reserved && !account_admits(account, 0, watch->page_bytes)) {
        if (now_ms() - watch->cursor_ms >= IDLE_MS)
            cursor_send(watch);
        return false;
    }
    account_update(account, &watch->reserved, watch->page_bytes);
    return true;
}

static void watch_continue(struct loop_due *due)
{
    struct web_watch *watch = (struct web_watch *)due;
    struct port_conn *base = &watch->conn->base;

    if (base->stream.closing)
        return;
    stall_timeout_set(watch);
    if (base->port->is_stopping)
        watch_fail(watch, ERR_SHUTDOWN, slice_of_text("this node is shutting down"));
    else if (watch->token.size && !token_is_valid(watch))
        watch_fail(watch, ERR_DENIED, slice_of_text("the bearer token was revoked"));
    else if (port_conn_is_drained(base) && page_reserve(watch))
        page_ask(watch);
    else
        port_conn_cool(base);
}

void web_watch_cooled(struct port_conn *base)
{
    struct web_watch *watch = ((struct web_conn *)base)->watch;

    if (watch)
        loop_soon(base->port->loop, &watch->due);
}

void web_watch_serve(struct web_conn *conn, const struct http_request *http)
{
    struct web_watch *watch = memory_new(sizeof *watch);
    struct slice token;
    const char *why;
    int status = watch_request(http, ids_of(conn->web), &watch->arena, &watch->request, &why);

    watch->due.run = watch_continue;
    watch->conn = conn;
    watch->is_event_source = http->headers[HEADER_LAST_EVENT_ID].size &&
                             slice_is(http->headers[HEADER_ACCEPT], WATCH_TYPE);
    conn->watch = watch;
    stream_set_account(&conn->base.stream, &conn->base.port->loop->memory.watch);
    watch->shortages = conn->base.stream.account->ledger->shortages;
    conn->keep_alive = false;
    if (node_asks_who(conn->base.port->loop->turn.node) &&
        http_read_bearer(http->headers[HEADER_AUTHORIZATION], &token) == 0)
        watch->token = arena_copy(&watch->arena, token);
    if (!status)
        web_ask(conn, &watch->request, page_take);
    else if (status == HTTP_STATUS_GONE)
        watch_fail(watch, ERR_GAP, slice_of_text(why));
    else
        web_refuse(conn, status, err_code(ERR_INVALID), why);
}
