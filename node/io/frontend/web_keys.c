// SPDX-License-Identifier: Apache-2.0
// Drives a key listing (node/http/listing.h). Its requests carry the client's identity, so the
// state machine checks the permissions.
#include "node/io/frontend/web.h"

#include "base/check.h"
#include "base/err.h"
#include "node/http/kv.h"
#include "node/http/listing.h"

#include <stdlib.h>

struct web_keys {
    struct loop_due due;
    uv_timer_t tick;
    struct web_conn *conn;
    struct listing *listing;
    size_t charged; // to the connection's account
};

static void on_closed(uv_handle_t *tick)
{
    free(tick->data);
}

void web_keys_forget(struct web_conn *conn)
{
    struct web_keys *keys = conn->keys;

    if (!keys)
        return;
    loop_forget(conn->base.port->loop, &keys->due);
    account_update(conn->base.stream.account, &keys->charged, 0);
    listing_free(keys->listing);
    uv_close((uv_handle_t *)&keys->tick, on_closed);
    conn->keys = NULL;
}

// This runs within a step of the state machine, so the next requests must wait for its end.
void web_keys_take(struct web_conn *conn, uint32_t id, const struct reply *reply)
{
    struct web_keys *keys = conn->keys;
    struct account *account = conn->base.stream.account;
    size_t bytes;

    listing_take(keys->listing, id, reply);
    bytes = listing_bytes(keys->listing);
    if (bytes > keys->charged && !account_admits(account, keys->charged, bytes - keys->charged))
        listing_fail(keys->listing, ERR_OVERLOADED,
                     "no memory for the keys now: retry with backoff, or with a lower limit");
    account_update(account, &keys->charged, bytes);
    loop_soon(conn->base.port->loop, &keys->due);
}

static void keys_respond(struct web_conn *conn)
{
    struct buffer body = {0};
    const char *why;
    int err = listing_result(conn->keys->listing, &body, &why);

    port_conn_cancel(&conn->base);
    if (err == ERR_DENIED)
        web_deny(conn, slice_of_text(why));
    else if (err)
        web_refuse(conn, kv_status(err), err_code(err), why);
    else
        web_respond(conn, &(struct http_response){.status = HTTP_STATUS_OK,
                                                  .type = "application/json",
                                                  .body = buffer_slice(&body)});
    buffer_done(&body);
    web_keys_forget(conn);
}

static void keys_continue(struct loop_due *due)
{
    const struct reply refusal = {
        .err = ERR_OVERLOADED,
        .text = slice_of_text("too many requests are in flight at this node: try again later")};
    struct web_keys *keys = (struct web_keys *)due;
    struct web_conn *conn = keys->conn;
    struct request request;
    struct event event = {.kind = EVENT_REQUEST, .request = &request, .who = web_who(conn)};
    uint32_t id;

    if (conn->base.stream.closing)
        return;
    if (!listing_next(keys->listing, &request, &id)) {
        if (listing_is_done(keys->listing))
            keys_respond(conn);
        return;
    }
    if (!port_conn_ask(&conn->base, &event, id, false))
        listing_take(keys->listing, id, &refusal);
    // One request at a time lets other clients in while this node searches its own keys.
    loop_soon(conn->base.port->loop, due);
}

static void on_tick(uv_timer_t *tick)
{
    struct web_keys *keys = tick->data;
    struct loop *loop = keys->conn->base.port->loop;

    listing_tick(keys->listing, node_topology(loop->turn.node));
    loop_soon(loop, &keys->due);
}

void web_keys_serve(struct web_conn *conn, const struct request *request)
{
    struct loop *loop = conn->base.port->loop;

    check(!conn->keys);
    conn->keys = memory_new(sizeof *conn->keys);
    conn->keys->due.run = keys_continue;
    conn->keys->conn = conn;
    conn->keys->listing = listing_new(request, node_topology(loop->turn.node));
    uv_timer_init(&loop->uv, &conn->keys->tick);
    conn->keys->tick.data = conn->keys;
    uv_timer_start(&conn->keys->tick, on_tick, LISTING_TICK_MS, LISTING_TICK_MS);
    loop_soon(loop, &conn->keys->due);
}
