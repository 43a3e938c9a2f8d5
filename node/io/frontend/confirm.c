// SPDX-License-Identifier: Apache-2.0
// Confirms that a client which has stopped sending still waits for its replies. Such a client has
// not given up, so its write is concurrent with those that overtook it, and may run after them.
//
// Only a closed socket answers data with a reset. A proxy drops urgent data and acknowledges other
// data itself, so the probes are ordinary reply bytes, sent one at a time. The first provokes the
// client's reset, the second makes the proxy notice it, and the third provokes the proxy's reset.
// Each further proxy needs two more.
//
// A probe must not depend on the outcome of the write. Every HTTP response begins with the same
// bytes. In the other protocols, a suspect connection withholds the end of its latest reply. If a
// native connection has none, its next reply begins early, in a longer encoding.
#include "node/io/frontend/port.h"

enum { PROBES_MIN = 3, PROBE_EVERY_MS = 100 };

void port_conn_release(struct port_conn *conn)
{
    size_t size = conn->probes.withheld;
    struct buffer *output = &conn->stream.output;

    if (!size)
        return;
    buffer_reserve(output, size);
    memmove(output->data + size, output->data, output->size);
    memcpy(output->data, conn->probes.bytes, size);
    output->size += size;
    conn->probes.withheld = 0;
}

void confirm_on_sending(struct stream *stream)
{
    struct port_conn *conn = (struct port_conn *)stream;
    const struct protocol *protocol = conn->port->protocol;
    struct port_probes *probes = &conn->probes;
    struct buffer *output = &stream->output;

    if (probes->sent_early && conn->end != END_CONFIRMING) {
        buffer_drop(output, protocol->reply_start_size);
        probes->sent_early = 0;
    }
    port_conn_release(conn);
    if (!conn->is_suspect || protocol->reply_start_size >= PROBES_MIN || stream->over ||
        stream->finishing)
        return;
    probes->withheld = output->size > PORT_PROBES ? PORT_PROBES : (uint8_t)(output->size - 1);
    output->size -= probes->withheld;
    memcpy(probes->bytes, output->data + output->size, probes->withheld);
}

bool port_conn_can_confirm(const struct port_conn *conn)
{
    const struct protocol *protocol = conn->port->protocol;

    // The reply to a request in flight would land between the early bytes.
    return conn->probes.withheld >= PROBES_MIN ||
           (protocol->early_start.size && !conn->probes.is_silent && !protocol->is_busy(conn));
}

// Returns false if all probes have been sent.
static bool probe_send(struct port_conn *conn)
{
    struct slice start = conn->port->protocol->early_start;
    struct port_probes *probes = &conn->probes;
    struct buffer *output = stream_output(&conn->stream);
    bool is_early = probes->sent_ms ? probes->sent_early : !probes->withheld;

    probes->sent_ms = conn->stream.hub->running_ms;
    if (is_early && probes->sent_early < start.size)
        buffer_add_u8(output, start.data[probes->sent_early++]);
    port_conn_release(conn); // confirm_on_sending withholds all but the first byte again
    return output->size > 0;
}

enum port_end port_conn_confirm(struct port_conn *conn)
{
    const struct protocol *protocol = conn->port->protocol;
    uint64_t now_ms = conn->stream.hub->running_ms;

    if (!stream_is_acknowledged(&conn->stream))
        return END_CONFIRMING;
    if (!conn->probes.sent_ms && !port_conn_can_confirm(conn))
        return protocol->is_busy(conn) ? END_CONFIRMING : END_OVERTAKEN;
    if (now_ms < conn->ended_ms + protocol->linger_ms ||
        now_ms < conn->probes.sent_ms + PROBE_EVERY_MS)
        return END_CONFIRMING;
    return probe_send(conn) ? END_CONFIRMING : END_HALF_CLOSED;
}
