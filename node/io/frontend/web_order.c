// SPDX-License-Identifier: Apache-2.0
// The keys that an HTTP or DynamoDB request writes, for departed.c and overtaken.c. The first needs
// them only when a client has given up, so a DynamoDB call keeps its body until then.
#include "node/io/frontend/web.h"

#include "node/data/hash.h"
#include "node/dynamo/dynamo.h"
#include "node/http/kv.h"
#include "node/io/frontend/overtaken.h"

struct next_write {
    struct web_conn *conn;
    const struct http_request *http; // NULL once its keys have been looked for
};

void web_order_note(struct web_conn *conn, const struct request *request)
{
    conn->write_timeout_ms = request->timeout_ms;
    if (!conn->written.size && method_writes(request->method))
        buffer_add(&conn->written,
                   &(struct written_key){~hash_64(request->bucket), hash_64(request->key)},
                   sizeof(struct written_key));
}

void web_order_forget(struct web_conn *conn)
{
    conn->write_timeout_ms = 0;
    buffer_done(&conn->written);
    buffer_done(&conn->call_body);
}

static void keys_find(struct web_conn *conn, const struct http_request *http)
{
    struct request request;
    const char *why;
    unsigned form;

    if (kv_serves(http->path)) {
        if (!kv_request(http, &conn->web->arena, &request, &form, &why))
            web_order_note(conn, &request);
        arena_reset(&conn->web->arena);
    } else if (dynamo_writes_items(http->headers[HEADER_TARGET]) && web_tables_fits(conn)) {
        dynamo_written_keys(conn->web->tables.dynamo, http->body, &conn->written);
    }
}

static bool keys_meet(const struct buffer *these, const struct buffer *those)
{
    const struct written_key *a = (const void *)these->data, *b = (const void *)those->data;

    for (size_t i = 0; i < these->size / sizeof *a; i++) {
        for (size_t j = 0; j < those->size / sizeof *b; j++) {
            if (a[i].table == b[j].table && (a[i].item == b[j].item || !a[i].item || !b[j].item))
                return true;
        }
    }
    return false;
}

bool web_is_writing(struct port_conn *departed, void *write)
{
    struct web_conn *other = (struct web_conn *)departed;
    struct next_write *next = write;

    if (other->call_body.size && !other->written.size)
        dynamo_written_keys(other->web->tables.dynamo, buffer_slice(&other->call_body),
                            &other->written);
    buffer_done(&other->call_body);
    if (!other->is_busy || !other->written.size)
        return false;
    if (next->http && !next->conn->written.size)
        keys_find(next->conn, next->http);
    next->http = NULL;
    return keys_meet(&other->written, &next->conn->written);
}

bool web_order_admits(struct web_conn *conn, struct request *request)
{
    return port_conn_deduct_wait(&conn->base, request) &&
           (!method_writes(request->method) || !port_orders_writes(conn->base.port) ||
            port_conn_order_request(&conn->base, request) == WRITE_RUNS);
}

bool web_order_admits_items(struct web_conn *conn, const struct buffer *items)
{
    const struct written_key *item = (const void *)items->data;
    struct logged_key keys[WRITTEN_KEYS_MAX];
    size_t count = items->size / sizeof *item;

    for (size_t i = 0; i < count; i++)
        keys[i] = (struct logged_key){(uint32_t)~item[i].table | (KEY_LOG_DATABASES + 1),
                                      item[i].item, conn->base.number, false, LOGGED_OTHER};
    return !count || port_conn_order(&conn->base, (struct port_write){keys, count}) == WRITE_RUNS;
}

bool web_order_defers(struct web_conn *conn, const struct http_request *request)
{
    if (conn->write_timeout_ms && port_conn_is_late(&conn->base, conn->write_timeout_ms))
        return false; // it is refused
    // A request that waits does not have its password checked again.
    conn->is_asked = port_conn_must_follow(&conn->base, &(struct next_write){conn, request});
    return conn->is_asked;
}
