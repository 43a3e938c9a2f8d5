// SPDX-License-Identifier: Apache-2.0
// Keeps a delayed write from replacing a later one, across all APIs and processes of a node. While
// port_orders_writes is true, a front end passes each write to port_conn_order during `take`.
#ifndef NODE_IO_FRONTEND_OVERTAKEN_H
#define NODE_IO_FRONTEND_OVERTAKEN_H

#include "node/data/hash.h"
#include "node/io/frontend/port.h"
#include "node/resp/session.h"

// The keys of one request, command or block. Their `writer` is the connection's number.
struct port_write {
    const struct logged_key *keys;
    size_t count;
};

// A write of one field or member of a Redis key logs it under this name, and logs the key itself
// like an increment. It thus conflicts only with writes of that member or of the whole key.
static inline uint64_t logged_member(uint64_t key_name, struct slice member)
{
    return hash_128(member, key_name).low;
}

// A single process logs writes only while a connection waits, or may still be unread after a stall.
// Several processes always do, because one that stalls cannot tell the others.
static inline bool port_orders_writes(const struct port *port)
{
    const struct loop *loop = port->loop;

    return loop->order.watchers || loop->order.logs->claimers || hub_has_stalled(&loop->hub);
}

// The rare parts of port_conn_order.
enum write_verdict port_conn_await_claims(struct port_conn *conn, struct port_write write);
enum write_verdict port_conn_order_suspect(struct port_conn *conn, struct port_write write);

// After WRITE_WAITS, `is_following` is set, and the write must stay in the input for a later offer.
// The front end clears `is_logged` before it passes the next write.
static inline enum write_verdict port_conn_order(struct port_conn *conn, struct port_write write)
{
    const struct loop *loop = conn->port->loop;

    if (conn->is_suspect)
        return port_conn_order_suspect(conn, write);
    for (size_t i = 0; i < write.count && !conn->is_logged; i++)
        key_log_add(&loop->order.own->writes, write.keys[i], conn->stream.wait.arrived_ms,
                    loop->hub.running_ms);
    conn->is_logged = true;
    return loop->order.logs->claimers ? port_conn_await_claims(conn, write) : WRITE_RUNS;
}

// The same for a native or HTTP write, and for the Redis command that has just been parsed.
enum write_verdict port_conn_order_request(struct port_conn *conn, const struct request *request);
enum write_verdict redis_order(struct session *session, const struct command *command);

// Lets the writes proceed that wait for this connection's. Only if `claimed_ms` is set.
void port_conn_unclaim(struct port_conn *conn);

// A front end calls this whenever a request has ended.
static inline void port_conn_settle(struct port_conn *conn)
{
    if (conn->claimed_ms && !conn->port->protocol->has_write(conn))
        port_conn_unclaim(conn);
    if (!TAILQ_EMPTY(&conn->followers) && !conn->port->protocol->has_write(conn))
        port_conn_wake_followers(conn);
}

#endif
