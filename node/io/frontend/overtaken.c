// SPDX-License-Identifier: Apache-2.0
// A connection is suspect if its client stopped sending while its input waited and other
// connections were served. That client may still listen, or may have given up and written again.
// One rule is right in both cases: a suspect write runs unless a later write of its key has been
// admitted, and later writes wait while it runs.
//
//      a suspect write:   claim the key, then look for a later write   found: it is refused
//      any write:         log the key, then look for a claim           found: it waits
//
// Both sides publish before they look, so two processes never both proceed.
#include "node/io/frontend/overtaken.h"

#include "node/data/group.h"
#include "node/data/hash.h"

enum {
    CLAIM_MS = 10000, // longer than the default timeouts; a stopped process cannot end its claims
    DRAIN_MS = 250    // after which a suspect pipeline pauses, so that its claims can end
};

static struct key_log *claims_of(const struct write_order *order)
{
    return &order->logs->processes[order->process].claims;
}

// Searches the writes or the claims of all processes.
static bool logs_have(const struct port_conn *conn, struct port_write write, bool in_claims,
                      uint64_t ms)
{
    const struct write_order *order = &conn->port->loop->order;
    const struct key_logs *logs = order->logs;

    for (uint32_t process = 0; process < logs->count; process++) {
        const struct key_log *log =
            in_claims ? &logs->processes[process].claims : &logs->processes[process].writes;

        for (size_t i = 0; i < write.count; i++) {
            struct logged_key key = write.keys[i];

            key.writer = process == order->process ? key.writer : 0;
            if (key_log_has(log, key, ms))
                return true;
        }
    }
    return false;
}

// ---- claims -------------------------------------------------------------------------------------

static void claim(struct port_conn *conn, struct port_write write)
{
    struct write_order *order = &conn->port->loop->order;
    uint64_t now_ms = conn->stream.hub->running_ms;

    if (!conn->claimed_ms) {
        conn->claimed_ms = now_ms;
        conn->first_claim = claims_of(order)->count;
    }
    order->claims_end_ms = now_ms + CLAIM_MS;
    order->logs->claimers |= UINT64_C(1) << order->process;
    for (size_t i = 0; i < write.count; i++)
        key_log_add(claims_of(order), write.keys[i], order->claims_end_ms, order->claims_end_ms);
}

void port_conn_unclaim(struct port_conn *conn)
{
    // A request that is cancelled with its connection can still begin at its coordinator.
    uint64_t end_ms = conn->tickets.count ? conn->stream.hub->running_ms + TIMEOUT_MS_DEFAULT : 0;

    key_log_expire(claims_of(&conn->port->loop->order), conn->number, conn->first_claim, end_ms);
    conn->claimed_ms = 0;
}

enum write_verdict port_conn_await_claims(struct port_conn *conn, struct port_write write)
{
    if (port_conn_is_last_offer(conn) ||
        !logs_have(conn, write, true, conn->stream.hub->running_ms))
        return WRITE_RUNS;
    port_conn_follow(conn);
    return WRITE_WAITS;
}

// ---- suspect writes -----------------------------------------------------------------------------

static bool is_overtaken(const struct port_conn *conn, struct port_write write)
{
    uint64_t arrived_ms = conn->stream.hub->running_ms - conn->stream.wait.ms;

    // After a stall, the kernel knows only when the last byte arrived. A client that kept sending
    // may have written again by then.
    return logs_have(conn, write, false, arrived_ms < conn->left_ms ? arrived_ms : conn->left_ms);
}

enum write_verdict port_conn_order_suspect(struct port_conn *conn, struct port_write write)
{
    struct key_log *claims = claims_of(&conn->port->loop->order);
    uint32_t first = claims->count;
    enum write_verdict verdict;

    if (conn->claimed_ms && conn->stream.hub->running_ms >= conn->claimed_ms + DRAIN_MS &&
        !port_conn_is_last_offer(conn)) {
        conn->is_following = true;
        port_conn_cool(conn);
        return WRITE_WAITS;
    }
    claim(conn, write);
    verdict = is_overtaken(conn, write) ? WRITE_REFUSED : port_conn_log(conn, write);
    if (verdict != WRITE_RUNS) // so that two waiting writes cannot block each other
        key_log_expire(claims, conn->number, first, 0);
    if (verdict != WRITE_RUNS && conn->first_claim == first)
        conn->claimed_ms = 0;
    if (verdict == WRITE_REFUSED) { // with all its further writes, so that its batch has no gap
        conn->end = END_OVERTAKEN;
        conn->stream.is_stale = true;
    }
    return verdict;
}

// ---- native and HTTP requests -------------------------------------------------------------------

// These APIs can also write the records of a Redis key.
__attribute__((noinline)) static struct logged_key redis_key(const struct port_conn *conn,
                                                             const struct request *request)
{
    uint32_t database = 0;

    for (size_t i = strlen("$redis."); i < request->bucket.size; i++)
        database = database * 10 + request->bucket.data[i] - '0';
    return (struct logged_key){1u << database % 16,
                               (uint32_t)hash_64(group_name(request->bucket, request->key)),
                               conn->number, request->method == METHOD_ADD};
}

enum write_verdict port_conn_order_request(struct port_conn *conn, const struct request *request)
{
    bool is_stranger = !conn->user.size && node_asks_who(conn->port->loop->turn.node);
    struct logged_key key;

    if ((is_stranger || port_conn_checks_permission(conn)) && port_conn_is_denied(conn, request))
        return WRITE_RUNS;
    if (bucket_class_of(request->bucket)->has_kinds)
        key = redis_key(conn, request);
    else
        key = (struct logged_key){(uint32_t)hash_64(request->bucket) | (KEY_LOG_DATABASES + 1),
                                  (uint32_t)hash_64(request->key), conn->number,
                                  request->method == METHOD_ADD};
    return port_conn_order(conn, (struct port_write){&key, 1});
}
