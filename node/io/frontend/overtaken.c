// SPDX-License-Identifier: Apache-2.0
// A connection is suspect if its client stopped sending while its input waited and other
// connections were served. That client may still listen, or may have given up and written again.
// One rule is right in both cases: a suspect write runs unless a later write of its key has been
// admitted, and later writes wait while it runs.
//
//      a suspect write:   claim the key, then look for a later write   found: see confirm.c
//      any write:         log the key, then look for a claim           found: it waits
//
// Both sides publish before they look, so two processes never both proceed.
#include "node/io/frontend/overtaken.h"

#include "node/data/group.h"
#include "node/data/hash.h"

enum { DRAIN_MS = 250 }; // after which a suspect pipeline pauses, so that its claims can end

static bool log_has(const struct key_log *log, bool is_own, struct port_write write, uint64_t after,
                    bool skips_kind)
{
    for (size_t i = 0; i < write.count; i++) {
        struct logged_key key = write.keys[i];

        key.writer = is_own ? key.writer : 0;
        key.kind = skips_kind ? key.kind : LOGGED_OTHER;
        if (key_log_has(log, key, after))
            return true;
    }
    return false;
}

static enum write_verdict confirm_first(struct port_conn *conn)
{
    conn->end = END_CONFIRMING;
    port_conn_follow(conn);
    return WRITE_WAITS;
}

// ---- claims -------------------------------------------------------------------------------------

void port_conn_unclaim(struct port_conn *conn)
{
    struct write_order *order = &conn->port->loop->order;
    uint64_t now_ms = conn->stream.hub->running_ms;
    // A write that is cancelled with its connection can still begin at its coordinator.
    bool lingers = conn->tickets.count && conn->port->protocol->has_write(conn);

    key_log_expire(&order->own->claims, conn->number, conn->first_claim,
                   lingers ? now_ms + TIMEOUT_MS_DEFAULT : 0);
    conn->claimed_ms = 0;
    write_order_publish(order, now_ms);
}

__attribute__((noinline)) enum write_verdict port_conn_await_claims(struct port_conn *conn,
                                                                    struct port_write write)
{
    const struct write_order *order = &conn->port->loop->order;
    uint64_t now_ms = conn->stream.hub->running_ms;

    for (uint32_t i = 0; i < order->logs->count; i++) {
        const struct process_keys *process = &order->logs->processes[i];

        if (process->lease_end_ms <= now_ms ||
            !log_has(&process->claims, process == order->own, write, now_ms, false))
            continue;
        port_conn_follow(conn);
        return WRITE_WAITS;
    }
    return WRITE_RUNS;
}

// ---- suspect writes -----------------------------------------------------------------------------

static bool is_overtaken(const struct port_conn *conn, struct port_write write)
{
    const struct write_order *order = &conn->port->loop->order;
    uint64_t arrived_ms = conn->stream.hub->running_ms - conn->stream.wait.ms;
    // After a stall, the kernel knows only when the last byte arrived. A client that kept sending
    // may have written again by then.
    uint64_t after_ms = arrived_ms < conn->left_ms ? arrived_ms : conn->left_ms;
    bool is_only_suspect = order->other_suspect_ms <= after_ms;
    // Without probes, the alternative is a refusal, which a mere change of order does not justify.
    // A pending or unsent reply will supply probes.
    bool skips_kind = !port_conn_can_confirm(conn) && !conn->port->protocol->is_busy(conn) &&
                      conn->stream.output.size < PORT_PROBES;

    for (uint32_t i = 0; i < order->logs->count; i++) {
        const struct process_keys *process = &order->logs->processes[i];
        bool is_own = process == order->own;

        if (log_has(&process->writes, is_own, write, after_ms, skips_kind) ||
            (!(is_own && is_only_suspect) &&
             log_has(&process->suspects, is_own, write, after_ms, skips_kind)))
            return true;
    }
    return false;
}

__attribute__((noinline)) enum write_verdict port_conn_order_suspect(struct port_conn *conn,
                                                                     struct port_write write)
{
    struct write_order *order = &conn->port->loop->order;
    uint64_t now_ms = conn->stream.hub->running_ms;
    struct key_log *log = &order->own->suspects;
    uint32_t first = order->own->claims.count;
    bool can_drain = conn->claimed_ms && !port_conn_is_last_offer(conn);
    enum write_verdict verdict = port_conn_await_claims(conn, write);

    if (verdict != WRITE_RUNS) // its retries must not fill the ring of claims
        return verdict;
    if ((can_drain && now_ms >= conn->claimed_ms + DRAIN_MS) ||
        !write_order_claim(order, write.keys, write.count, now_ms)) {
        if (write.count >= order->own->claims.reach)
            return confirm_first(conn);
        if (!can_drain) // the claims of other connections fill the ring
            port_conn_follow(conn);
        conn->is_following = true;
        port_conn_cool(conn);
        return WRITE_WAITS;
    }
    if (order->last_suspect != conn->number)
        order->other_suspect_ms = log->entries[(log->count - 1) & log->mask].bound_ms;
    order->last_suspect = conn->number;
    if (is_overtaken(conn, write)) {
        verdict = confirm_first(conn);
    } else {
        for (size_t i = 0; i < write.count && !conn->is_logged; i++)
            key_log_add_once(log, write.keys[i], conn->stream.wait.arrived_ms, now_ms);
        conn->is_logged = true;
        verdict = port_conn_await_claims(conn, write);
    }
    // Only a running write keeps its claims, so two waiting ones cannot block each other.
    if (verdict != WRITE_RUNS) {
        key_log_expire(&order->own->claims, conn->number, first, 0);
        write_order_publish(order, now_ms);
    } else if (!conn->claimed_ms) {
        conn->claimed_ms = now_ms;
        conn->first_claim = first;
    }
    return verdict;
}

// ---- native and HTTP requests -------------------------------------------------------------------

// These APIs can also write the records of a Redis key.
__attribute__((noinline)) static enum write_verdict
redis_record_order(struct port_conn *conn, const struct request *request)
{
    struct slice name = request->key, rest = {0};
    bool adds = request->method == METHOD_ADD;
    struct logged_key keys[2];

    (void)group_decode(request->key, &name, &rest);
    keys[0] = keys[1] = (struct logged_key){bucket_database_bit(request->bucket), hash_64(name),
                                            conn->number, adds, LOGGED_OTHER};
    if (rest.size) // it begins with the kind
        keys[1].name = logged_member(keys[0].name, slice_of(rest.data + 1, rest.size - 1));
    return port_conn_order(conn, (struct port_write){keys, rest.size ? 2 : 1});
}

enum write_verdict port_conn_order_request(struct port_conn *conn, const struct request *request)
{
    struct logged_key key;

    if (port_conn_is_denied(conn, request))
        return WRITE_RUNS;
    if (bucket_class_of(request->bucket)->has_kinds)
        return redis_record_order(conn, request);
    key = (struct logged_key){(uint32_t)hash_64(request->bucket) | (KEY_LOG_DATABASES + 1),
                              hash_64(request->key), conn->number, request->method == METHOD_ADD,
                              LOGGED_OTHER};
    return port_conn_order(conn, (struct port_write){&key, 1});
}
