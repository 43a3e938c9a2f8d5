// SPDX-License-Identifier: Apache-2.0
// Rule 2 of docs/internals/abandoned-writes.md: a write waits for a running write of its key whose
// client has left. That client may be the one that now writes again, while its first write still
// waits for a silent owner.
#include "base/check.h"
#include "node/data/written_key.h"
#include "node/io/frontend/delayed.h"
#include "node/io/frontend/port_private.h"

#include <stdlib.h>

enum { LISTED_PER_MS = 100 }; // limits how often the keys of a large write are listed again

struct hold {
    struct written_key key;
    struct port_conn *conn;
    struct hold *previous, *next; // of the same item, in any table
};

static void hold_remove(struct table *table, const struct hold *hold)
{
    check(hold->previous ? hold->previous->next == hold
                         : table_find(table, hold->key.item) == hold);
    if (hold->next)
        hold->next->previous = hold->previous;
    if (hold->previous)
        hold->previous->next = hold->next;
    else if (hold->next)
        table_set(table, hold->key.item, hold->next);
    else
        (void)table_remove(table, hold->key.item);
}

static void holds_set(struct port_conn *conn, const struct written_key *keys, size_t count)
{
    struct table *table = &conn->port->holds;

    check(!count || conn->has_departed);
    for (size_t i = 0; i < conn->hold_count; i++)
        hold_remove(table, &conn->holds[i]);
    free(conn->holds);
    conn->holds = count ? memory_new(count * sizeof *conn->holds) : NULL;
    conn->hold_count = count;
    conn->holds_ms = conn->stream.hub->running_ms;
    for (size_t i = 0; i < count; i++) {
        struct hold *hold = &conn->holds[i];

        *hold = (struct hold){keys[i], conn, NULL, table_find(table, keys[i].item)};
        if (hold->next)
            hold->next->previous = hold;
        table_set(table, keys[i].item, hold);
    }
    if (!table->count)
        table_done(table);
}

// A client that listens holds nothing, or its pipeline could keep a key from all others.
static void holds_update(struct port_conn *conn)
{
    bool listens = conn->client == CLIENT_ACKNOWLEDGED || conn->client == CLIENT_CONFIRMED ||
                   (conn->is_batch && conn->client < CLIENT_DOUBTED);
    struct buffer keys = {0};

    // The pipeline pauses for an acknowledgement, and its next write must still go first.
    if (conn->client == CLIENT_REPLIED_TO && !listens && !conn->stream.closing &&
        conn->hold_count && conn->stream.hub->running_ms < conn->served_ms + DELAYED_MS) {
        conn->holds_ms = conn->stream.hub->running_ms;
        return;
    }
    if (!listens || conn->probes.is_suspect || conn->stream.closing)
        conn->port->protocol->writes(conn, &keys);
    holds_set(conn, (const void *)keys.data, keys.size / sizeof(struct written_key));
    buffer_done(&keys);
}

static void enqueue(struct port_conn *conn, struct port_conns *queue)
{
    if (conn->queue == queue) // it keeps its place
        return;
    if (conn->queue)
        TAILQ_REMOVE(conn->queue, conn, queued);
    conn->queue = queue;
    if (queue)
        TAILQ_INSERT_TAIL(queue, conn, queued);
}

// A follower whose client has left meanwhile is refused by rule 1, or runs without holding its
// keys. Followers therefore cannot form a convoy.
static void followers_wake(struct port_conn *conn)
{
    struct port_conn *next;

    while ((next = TAILQ_FIRST(&conn->followers))) {
        enqueue(next, NULL);
        if (next->is_following && !next->is_taking && !conn->port->is_closed)
            port_conn_resume(next);
    }
}

void port_conn_depart(struct port_conn *conn)
{
    conn->has_departed = true;
    if (!conn->end.ms && conn->stream.closing)
        conn->end.ms = conn->stream.hub->running_ms;
    holds_update(conn);
    if (!conn->hold_count)
        followers_wake(conn);
}

// The next write of the pipeline goes first, or it would replace those of the followers. Its later
// writes can still do so, once the client or its proxy has acknowledged a reply.
void port_conn_settle(struct port_conn *conn)
{
    if (conn->has_departed && !conn->stream.input.size && !conn->port->protocol->is_busy(conn))
        port_conn_depart(conn);
}

void holds_forget(struct port_conn *conn)
{
    holds_set(conn, NULL, 0);
    enqueue(conn, NULL);
    followers_wake(conn);
}

// Finds a holder whose client had left by `until_ms`.
static struct port_conn *other_in(const struct hold *hold, uint64_t table,
                                  const struct port_conn *conn, uint64_t until_ms)
{
    while (hold && (hold->conn == conn || hold->conn->end.ms > until_ms ||
                    (table && hold->key.table && hold->key.table != table)))
        hold = hold->next;
    return hold ? hold->conn : NULL;
}

// Nothing queues behind a waiting flush, so it would starve if it also waited for clients that
// leave later. The margin allows for a proxy that passes a close on late.
static struct port_conn *holder_of(struct written_key key, const struct port_conn *conn)
{
    const struct table *holds = &conn->port->holds;
    uint64_t until_ms = key.item ? UINT64_MAX : conn->stream.wait.arrived_ms + DELAYED_MS;
    struct port_conn *other = other_in(table_find(holds, key.item), key.table, conn, until_ms);
    const struct hold *hold;

    for (size_t at = 0; !other && !key.item && (hold = table_next(holds, &at));)
        other = other_in(hold, key.table, conn, until_ms);
    return other ? other : other_in(table_find(holds, 0), key.table, conn, until_ms);
}

bool holds_admit(struct port_conn *conn, struct slice keys)
{
    const struct written_key *key = (const void *)keys.data;
    uint64_t now_ms = conn->stream.hub->running_ms;
    struct port_conn *other = NULL;

    // No wait begins after close_notify. A session ticket or an earlier reply can then provoke a
    // reset, which would drop the waiting write.
    if (!conn->port->holds.count || (!conn->queue && conn->stream.tls && conn->stream.tls->is_over))
        return true;
    for (size_t i = 0; !other && i < keys.size / sizeof *key; i++) {
        // That write may have ended while others of its pipeline still run.
        while ((other = holder_of(key[i], conn)) &&
               now_ms > other->holds_ms + other->hold_count / LISTED_PER_MS)
            holds_update(other);
    }
    // A write waits only for another connection that has departed and still holds a key.
    check(!other || (other != conn && other->has_departed && other->hold_count));
    enqueue(conn, other ? &other->followers : NULL);
    conn->is_following = other;
    conn->holder_ms = other ? other->end.ms : 0;
    return !other;
}
