// SPDX-License-Identifier: Apache-2.0
// A Redis client that ends during its login may be a script, or may have given up and written
// again. Its write runs at once, unless it could undo a write that has arrived meanwhile. It then
// runs only if probes confirm that its client still waits for replies.
//
// Only a closed socket answers data with a reset. A proxy drops urgent data and acknowledges other
// data itself, so the probes are the last bytes of the previous reply, sent one at a time. The
// first provokes the client's reset, the second makes the proxy notice it, and the third provokes
// the proxy's reset. The write's own reply cannot serve, because its first byte states the outcome.
#include "node/data/group.h"
#include "node/data/hash.h"
#include "node/io/frontend/delayed.h"
#include "node/io/frontend/port_private.h"

#include <sys/param.h>

enum { PROBES_MIN = 3, PROBE_EVERY_MS = 100 };

// ioredis gives up with a half-close, and closes its socket 2 s later.
enum { CLIENT_LINGER_MS = 2500 };

// A write fails behind a longer login, and a client that has given up is gone after this time.
enum { SUSPECT_MS = TIMEOUT_MS_DEFAULT + CLIENT_LINGER_MS };

// ---- probes -------------------------------------------------------------------------------------

static void withheld_restore(struct port_probes *probes, struct buffer *output)
{
    buffer_reserve(output, probes->withheld);
    memmove(output->data + probes->withheld, output->data, output->size);
    memcpy(output->data, probes->bytes, probes->withheld);
    output->size += probes->withheld;
    probes->withheld = 0;
}

void port_conn_release(struct port_conn *conn)
{
    if (conn->probes.withheld && !conn->stream.closing)
        withheld_restore(&conn->probes, stream_output(&conn->stream));
}

void confirm_on_sending(struct stream *stream)
{
    struct port_conn *conn = (struct port_conn *)stream;
    struct port_probes *probes = &conn->probes;
    struct buffer *output = &stream->output;

    if (probes->withheld)
        withheld_restore(probes, output);
    if (!probes->is_suspect || stream->over || stream->finishing)
        return;
    probes->withheld =
        (uint8_t)(output->size > sizeof probes->bytes ? sizeof probes->bytes : output->size - 1);
    output->size -= probes->withheld;
    memcpy(probes->bytes, output->data + output->size, probes->withheld);
}

static bool probes_admit(struct port_conn *conn)
{
    struct port_probes *probes = &conn->probes;
    uint64_t now_ms = conn->stream.hub->running_ms;

    if (!stream_is_acknowledged(&conn->stream))
        return false;
    // If no reply is left to probe with, this write runs, and its reply serves for the next.
    if (!probes->sent_ms && probes->withheld < PROBES_MIN)
        return !conn->port->protocol->is_busy(conn);
    if ((probes->may_linger && now_ms < conn->end.ms + CLIENT_LINGER_MS) ||
        now_ms < probes->sent_ms + PROBE_EVERY_MS)
        return false;
    if (!probes->withheld)
        conn->client = CLIENT_CONFIRMED;
    probes->sent_ms = now_ms;
    port_conn_release(conn); // confirm_on_sending withholds all but the first byte again
    return conn->client == CLIENT_CONFIRMED;
}

// ---- overtaken writes ---------------------------------------------------------------------------

void confirm_on_login(struct port_conn *conn)
{
    _Atomic uint64_t *until_ms = &conn->port->loop->write_times->needed_until_ms;
    uint64_t old_ms = *until_ms;

    do // another process may set a later time meanwhile
        conn->login_ms = loop_now_us() / 1000;
    while (!atomic_compare_exchange_weak(until_ms, &old_ms, conn->login_ms + SUSPECT_MS));
}

// A suspect's write dates from before its login. It thus overtakes the clients whose retry it can
// be, but not its own pipeline or a script that began at the same time.
static void write_note(struct port_conn *conn, struct written_key key)
{
    struct write_times *times = conn->port->loop->write_times;
    uint64_t ms = conn->stream.hub->running_ms;

    if (conn->probes.is_suspect) {
        ms = conn->login_ms - BATCH_END_MS;
        if (write_times_latest(times, key) > conn->login_ms)
            conn->client = CLIENT_DOUBTED;
    }
    write_times_add(times, key, ms);
}

void confirm_on_request(struct port_conn *conn, const struct request *request)
{
    struct written_key key = {.adds = request->method == METHOD_ADD};
    struct slice name, rest;

    if (conn->port->protocol->is_probed || !method_writes(request->method) ||
        !bucket_is_redis(request->bucket) || group_decode(request->key, &name, &rest) ||
        port_conn_is_denied(conn, request))
        return;
    key.table = (uint64_t)__builtin_ctz(bucket_database_bit(request->bucket)) + 1;
    key.item = hash_64(name);
    if (rest.size) // it begins with the kind
        key.member = (uint32_t)hash_64(slice_of(rest.data + 1, rest.size - 1));
    write_note(conn, key);
}

bool confirm_admits(struct port_conn *conn, struct slice keys)
{
    const struct written_key *listed = (const void *)keys.data;
    bool records = conn->port->protocol->is_probed && port_records_writes(conn->port);

    if (conn->client != CLIENT_DOUBTED &&
        (conn->client == CLIENT_CONFIRMED ||
         conn->stream.hub->running_ms > conn->login_ms + SUSPECT_MS))
        conn->probes.is_suspect = false;
    for (size_t i = 0; records && i < keys.size / sizeof *listed; i++) {
        struct written_key key = listed[i];
        uint64_t last = key.table ? key.table : GROUP_DATABASES;

        for (key.table = MAX(key.table, 1); key.table <= last; key.table++)
            write_note(conn, key);
    }
    return conn->client != CLIENT_DOUBTED || probes_admit(conn);
}
