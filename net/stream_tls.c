// SPDX-License-Identifier: Apache-2.0
// Detects TLS on a connection, paces the handshakes and decrypts the input.
#include "base/check.h"
#include "net/stream_private.h"

#include <netinet/in.h>
#include <stdio.h>

static void place_of(const struct sockaddr *address, char out[TLS_PLACE_SIZE])
{
    const struct sockaddr_in *in = (const struct sockaddr_in *)address; // the port is at one place
    char text[64] = "";

    (void)uv_ip_name(address, text, sizeof text);
    (void)snprintf(out, TLS_PLACE_SIZE, address->sa_family == AF_INET6 ? "[%s]:%u" : "%s:%u", text,
                   ntohs(in->sin_port));
}

// The first byte has come.
void stream_decide(struct stream *stream, uint8_t first)
{
    struct sockaddr_storage from;

    stream->undecided = false;
    if (first == TLS_FIRST_BYTE) {
        from = stream_peer(stream);
        stream->tls = tls_accept(stream->hub->tls);
        place_of((const struct sockaddr *)&from, stream->tls->place);
        stream->input_since_ms = stream->hub->now_ms;
    }
    stream_touch(stream);
}

// Tells the other side, which may not have noticed; one that we called need not be told for long.
static void break_off(struct stream *stream)
{
    buffer_reset(&stream->output, 0);
    stream->why = UV_EPROTO;
    if (!stream->dials) {
        stream_finish(stream);
        return;
    }
    stream_flush(stream);
    stream_close(stream, UV_EPROTO);
}

// close_notify is a half-close, even if no FIN follows. After this call the kernel reports the
// connection as ended, and a read returns the end once the owner has taken the waiting input.
static void input_shut(struct stream *stream)
{
    uv_os_fd_t fd;

    if (!uv_fileno((uv_handle_t *)&stream->handle, &fd))
        (void)shutdown(fd, SHUT_RD);
}

// At the end of a turn (late) owners take nothing any more: what has come is for the next one, and
// that it was all shows again when the connection ends. Who has connected may speak at once.
static void open_sealed(struct stream *stream, struct slice sealed, bool is_late)
{
    struct buffer *plain = stream->input.size || is_late ? &stream->input : &stream->hub->opened;
    struct tls *tls = stream->tls;
    bool was_open = tls->is_open;
    int err;

    stream->hub->opened.size = 0;
    err = tls_open(tls, sealed, plain);
    if (tls->is_over)
        input_shut(stream);
    if (tls->sealed.size || stream->output.size)
        stream_touch(stream);
    if (tls->is_open && !was_open) {
        stream->input_since_ms = 0;
        if (stream->dials && stream->calls->connected)
            stream->calls->connected(stream);
    }
    if (is_late)
        stream_offer_later(stream);
    else if (plain->size && !stream->closing && !stream->finishing)
        stream_offer(stream, buffer_slice(plain));
    if (err && !stream->closing)
        break_off(stream);
    else if (tls->is_over && !stream->closing && !stream->paused && !is_late)
        stream_take_end(stream, UV_EOF);
}

// A client that has closed its connection after its hello cannot finish the handshake. Under
// overload, answering such clients would keep the others waiting until they give up too.
static bool close_if_abandoned(struct stream *stream)
{
    if (tls_is_new(stream->tls) && stream_remote(stream) != REMOTE_OPEN)
        stream_close(stream, UV_EOF);
    return stream->closing;
}

// Takes what the socket brought of a connection with TLS, and offers what it says. A handshake that
// has no room in this turn waits for the next, and is not read from until then.
void stream_take_sealed(struct stream *stream, struct slice bytes)
{
    struct hub *hub = stream->hub;

    if (!stream->tls->is_open && close_if_abandoned(stream))
        return;
    if (stream->tls->is_open || !hub->shakes_max || hub->shakes++ < hub->shakes_max) {
        open_sealed(stream, bytes, stream->paused);
        return;
    }
    buffer_add(&stream->late, bytes.data, bytes.size);
    stream->is_shaking = true;
    TAILQ_INSERT_TAIL(&hub->shaking, stream, shaking);
    stream->reading = false;
    uv_read_stop((uv_stream_t *)&stream->handle);
    stream_account(stream);
}

// At the end of a turn: goes on with handshakes that wait.
// Those that came too late for the turn that ends.
void hub_shake_hands(struct hub *hub)
{
    struct stream *stream;

    hub->shakes = 0;
    while (hub->shakes < hub->shakes_max && (stream = TAILQ_FIRST(&hub->shaking))) {
        TAILQ_REMOVE(&hub->shaking, stream, shaking);
        stream->is_shaking = false;
        if (close_if_abandoned(stream))
            continue;
        hub->shakes++;
        open_sealed(stream, buffer_slice(&stream->late), true);
        buffer_done(&stream->late);
        if (stream->stale_input) // it has counted the encrypted bytes
            stream->stale_input = stream->input.size;
        stream_read_on(stream);
    }
    hub->dirty |= !TAILQ_EMPTY(&hub->shaking);
}

void stream_connect_tls(struct stream *stream, const struct sockaddr *address, const char *host)
{
    char place[TLS_PLACE_SIZE];

    check(stream->hub->tls);
    place_of(address, place);
    stream->tls = tls_connect(stream->hub->tls, host, place);
    stream_connect(stream, address);
}

const char *stream_why(const struct stream *stream)
{
    const struct tls *tls = stream->tls;

    if (tls && tls->why[0])
        return tls->why;
    if (tls && !tls->is_open && (stream->why == UV_EOF || stream->why == UV_ECONNRESET))
        return "closed during the TLS handshake: is TLS enabled on that port?";
    if (stream->why == UV_EOF)
        return "closed by the peer";
    return stream->why ? uv_strerror(stream->why) : "closed";
}
