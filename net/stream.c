// SPDX-License-Identifier: Apache-2.0
// The rules that keep this simple: `closed` comes from libuv's close callback only, so no call into
// a connection ever frees it; a connection that is closing makes no further calls to its owner.
#include "net/stream.h"

#include "base/check.h"
#include "net/pressure.h"

#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>

enum {
    FINISH_MS = 1000, // to wait for the other side's end
    FRAME_RATE = 64,  // bytes a millisecond (64 KiB a second) that a long frame must keep up
    KEEP_ALIVE_PROBES = 3
};

static void stream_flush(struct stream *stream);
static void stream_offer_later(struct stream *stream); // in the next turn
static void stream_read_on(struct stream *stream);

void hub_init(struct hub *hub, uv_loop_t *uv, size_t read_size)
{
    *hub = (struct hub){.uv = uv, .now_ms = uv_hrtime() / 1000000, .read_size = read_size};
    hub->memory = memory_new(read_size);
    TAILQ_INIT(&hub->all);
    TAILQ_INIT(&hub->touched);
    TAILQ_INIT(&hub->again);
    TAILQ_INIT(&hub->shaking);
    TAILQ_INIT(&hub->uploads);
}

void hub_set_tls(struct hub *hub, struct tls_context *context)
{
    struct tls_context *old = hub->tls;

    hub->tls = tls_context_hold(context);
    tls_context_release(old);
}

void hub_done(struct hub *hub)
{
    free(hub->memory);
    hub->memory = NULL;
    buffer_done(&hub->opened);
    buffer_done(&hub->sealed);
    hub_set_tls(hub, NULL);
}

void stream_account(struct stream *stream)
{
    size_t now = stream->input.capacity + stream->output.capacity + stream->flying.capacity +
                 stream->late.capacity + (stream->tls ? stream->tls->sealed.capacity : 0);

    if (now != stream->accounted && stream->account)
        account_update(stream->account, &stream->accounted, now);
}

void stream_set_account(struct stream *stream, struct account *account)
{
    account_update(stream->account, &stream->accounted, 0);
    stream->account = account;
    stream_account(stream);
}

static void stream_touch(struct stream *stream)
{
    if (stream->is_touched)
        return;
    stream->is_touched = true;
    stream->hub->dirty = true;
    TAILQ_INSERT_TAIL(&stream->hub->touched, stream, touched);
}

void stream_init(struct stream *stream, struct hub *hub, const struct stream_calls *calls)
{
    int err;

    check(!stream->hub); // zeroed, also before it is used again
    stream->hub = hub;
    stream->calls = calls;
    err = uv_tcp_init(hub->uv, &stream->handle);
    check(err == 0);
    stream->handle.data = stream;
    TAILQ_INSERT_TAIL(&hub->all, stream, entry);
    hub->count++;
}

// --- Closing -------------------------------------------------------------------------------------

static void on_close(uv_handle_t *handle)
{
    struct stream *stream = handle->data;
    struct hub *hub = stream->hub;
    struct tls *tls = stream->tls;

    if (stream->is_shaking)
        TAILQ_REMOVE(&hub->shaking, stream, shaking);
    if (stream->is_touched)
        TAILQ_REMOVE(&hub->touched, stream, touched);
    if (stream->is_again)
        TAILQ_REMOVE(&hub->again, stream, again);
    if (stream->uploaded)
        pressure_upload_end(stream);
    TAILQ_REMOVE(&hub->all, stream, entry);
    hub->count--;
    hub->dirty = true;
    buffer_done(&stream->input);
    buffer_done(&stream->output);
    buffer_done(&stream->flying);
    buffer_done(&stream->late);
    if (tls)
        buffer_done(&tls->sealed);
    stream_account(stream);
    stream->calls->closed(stream); // may ask for stream_why
    tls_free(tls);
}

void stream_close(struct stream *stream, int why)
{
    if (stream->closing)
        return;
    stream->closing = true;
    if (!stream->why)
        stream->why = why;
    uv_close((uv_handle_t *)&stream->handle, on_close);
}

static void on_shutdown(uv_shutdown_t *request, int status)
{
    struct stream *stream = request->handle->data;

    if (status || stream->over)
        stream_close(stream, 0);
}

// When all is out: says that nothing follows.
static void finish_now(struct stream *stream)
{
    if (stream->shut || stream->closing)
        return;
    stream->shut = true;
    stream->output_since_ms = stream->hub->now_ms;
    if (uv_shutdown(&stream->shutdown, (uv_stream_t *)&stream->handle, on_shutdown))
        stream_close(stream, 0);
}

void stream_finish(struct stream *stream)
{
    if (stream->connecting) {
        stream_close(stream, 0);
        return;
    }
    stream->finishing = true;
    stream->input_since_ms = 0;
    stream->paused |= stream->is_starved;
    if (stream->uploaded)
        pressure_upload_end(stream);
    stream_resume(stream);
    stream_touch(stream);
}

// --- Reading -------------------------------------------------------------------------------------

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *out)
{
    struct stream *stream = handle->data;
    struct hub *hub = stream->hub;
    size_t size = hub->read_size;

    (void)suggested;
    if (pressure_applies(stream) && ledger_is_exhausted(hub->ledger) && !stream->uploaded)
        size = LEDGER_TINY;
    if (stream->input.size == 0 || stream->finishing || stream->tls) {
        *out = uv_buf_init((char *)hub->memory, (unsigned)size);
        return;
    }
    out->base = (char *)buffer_reserve(&stream->input, size);
    out->len = stream->input.capacity - stream->input.size;
}

// Notes since when the other side owes the rest of a frame.
static void note_rest(struct stream *stream, bool progress)
{
    if (stream->input.size == 0 || stream->paused)
        stream->input_since_ms = 0;
    else if (progress || stream->input_since_ms == 0)
        stream->input_since_ms = stream->hub->now_ms;
}

// A few bytes of the next frame must not keep the memory of a large one.
static void input_shrink(struct buffer *input)
{
    if (!input->size || input->capacity <= 2 * (input->size + STREAM_READ_SIZE))
        return;
    input->capacity = input->size + STREAM_READ_SIZE;
    input->data = memory_grow(input->data, input->capacity);
}

static void upload_review(struct stream *stream, bool has_taken)
{
    if (has_taken)
        input_shrink(&stream->input);
    if (has_taken && stream->uploaded)
        pressure_upload_end(stream);
    if (stream->input.size < LEDGER_SMALL || stream->paused)
        return;
    pressure_upload_note(stream);
    if (stream->is_starved || pressure_upload_may_grow(stream))
        return;
    stream->is_starved = true;
    stream->reading = false;
    uv_read_stop((uv_stream_t *)&stream->handle);
}

// The time that an upload has waited does not count against the other side.
static void uploads_continue(struct hub *hub)
{
    struct stream *stream;

    TAILQ_FOREACH(stream, &hub->uploads, upload) {
        if (!stream->is_starved)
            continue;
        if (!pressure_upload_may_grow(stream))
            break;
        stream->is_starved = stream->has_starved = false;
        stream->upload_since_ms = hub->now_ms;
        note_rest(stream, true);
        stream_read_on(stream);
    }
}

static void stream_offer(struct stream *stream, struct slice bytes)
{
    bool shared = bytes.data != stream->input.data;
    size_t taken = stream->calls->take(stream, bytes);

    check(taken <= bytes.size);
    if (stream->closing || stream->finishing)
        taken = bytes.size;
    if (shared)
        buffer_add(&stream->input, bytes.data + taken, bytes.size - taken);
    else
        buffer_drop(&stream->input, taken);
    if (stream->input.size == 0)
        buffer_reset(&stream->input, stream->keep);
    note_rest(stream, taken > 0);
    if ((stream->input.size || stream->uploaded) && pressure_applies(stream))
        upload_review(stream, taken > 0);
    stream_account(stream);
}

static void stream_take_end(struct stream *stream, int err)
{
    if (err != UV_EOF) {
        stream_close(stream, err);
        return;
    }
    stream->over = true;
    stream->reading = false;
    uv_read_stop((uv_stream_t *)&stream->handle);
    buffer_reset(&stream->input, 0);
    if (stream->uploaded)
        pressure_upload_end(stream);
    stream->input_since_ms = 0;
    if (stream->finishing && stream->shut)
        stream_close(stream, 0);
    else if (!stream->finishing && stream->calls->ended)
        stream->calls->ended(stream);
    else if (!stream->finishing)
        stream_close(stream, UV_EOF);
}

// --- TLS -----------------------------------------------------------------------------------------

// Who is at the other end, or how to speak to it, is not known yet: nothing is sent.
static bool stream_is_coming(const struct stream *stream)
{
    return stream->undecided || (stream->tls && !stream->tls->is_open && !stream->tls->why[0]);
}

static void place_of(const struct sockaddr *address, char out[TLS_PLACE_SIZE])
{
    const struct sockaddr_in *in = (const struct sockaddr_in *)address; // the port is at one place
    char text[64] = "";

    (void)uv_ip_name(address, text, sizeof text);
    (void)snprintf(out, TLS_PLACE_SIZE, address->sa_family == AF_INET6 ? "[%s]:%u" : "%s:%u", text,
                   ntohs(in->sin_port));
}

// The first byte has come.
static void stream_decide(struct stream *stream, uint8_t first)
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
    else if (tls->is_over && !stream->closing && !is_late)
        stream_take_end(stream, UV_EOF);
}

// Takes what the socket brought of a connection with TLS, and offers what it says. A handshake that
// has no room in this turn waits for the next, and is not read from until then.
static void stream_take_sealed(struct stream *stream, struct slice bytes)
{
    struct hub *hub = stream->hub;

    if (stream->tls->is_open || !hub->shakes_max || hub->shakes++ < hub->shakes_max) {
        open_sealed(stream, bytes, false);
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
static void hub_shake_hands(struct hub *hub)
{
    struct stream *stream;

    hub->shakes = 0;
    while (hub->shakes < hub->shakes_max && (stream = TAILQ_FIRST(&hub->shaking))) {
        TAILQ_REMOVE(&hub->shaking, stream, shaking);
        stream->is_shaking = false;
        hub->shakes++;
        if (stream->closing)
            continue;
        open_sealed(stream, buffer_slice(&stream->late), true);
        buffer_done(&stream->late);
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

// --- Socket input --------------------------------------------------------------------------------

static void on_read(uv_stream_t *handle, ssize_t size, const uv_buf_t *buffer)
{
    struct stream *stream = handle->data;
    struct hub *hub = stream->hub;

    if (size == 0)
        return;
    hub->dirty = hub->is_late = true;
    if (size < 0) {
        stream_take_end(stream, (int)size);
        return;
    }
    if (stream->undecided)
        stream_decide(stream, (uint8_t)buffer->base[0]);
    if (stream->finishing && !stream_is_coming(stream))
        return;
    if (stream->tls) {
        stream_take_sealed(stream, slice_of(hub->memory, (size_t)size));
        return;
    }
    if ((uint8_t *)buffer->base == hub->memory) {
        stream_offer(stream, slice_of(hub->memory, (size_t)size));
        return;
    }
    stream->input.size += (size_t)size;
    stream_offer(stream, buffer_slice(&stream->input));
}

static void stream_read_on(struct stream *stream)
{
    int err;

    if (stream->reading || stream->paused || stream->over || stream->closing ||
        stream->connecting || stream->is_shaking || stream->is_starved)
        return;
    stream->reading = true;
    err = uv_read_start((uv_stream_t *)&stream->handle, on_alloc, on_read);
    if (err)
        stream_close(stream, err);
}

void stream_pause(struct stream *stream)
{
    stream->paused = true;
    stream->input_since_ms = 0;
    if (stream->reading)
        uv_read_stop((uv_stream_t *)&stream->handle);
    stream->reading = false;
}

static void stream_offer_later(struct stream *stream)
{
    stream->hub->dirty = true;
    if (!stream->is_again)
        TAILQ_INSERT_TAIL(&stream->hub->again, stream, again);
    stream->is_again = true;
}

void stream_resume(struct stream *stream)
{
    if (!stream->paused || stream->closing)
        return;
    stream->paused = false;
    stream_offer_later(stream);
}

bool hub_resume(struct hub *hub)
{
    struct stream *stream;
    bool any = !TAILQ_EMPTY(&hub->again);

    while ((stream = TAILQ_FIRST(&hub->again))) {
        TAILQ_REMOVE(&hub->again, stream, again);
        stream->is_again = false;
        if (stream->closing)
            continue;
        if (stream->input.size && !stream->paused && !stream->finishing)
            stream_offer(stream, buffer_slice(&stream->input));
        stream_read_on(stream);
    }
    return any;
}

// --- Writing -------------------------------------------------------------------------------------

static size_t queued(const struct stream *stream)
{
    return uv_stream_get_write_queue_size((const uv_stream_t *)&stream->handle);
}

struct buffer *stream_output(struct stream *stream)
{
    stream_touch(stream);
    return &stream->output;
}

size_t stream_unsent(const struct stream *stream)
{
    return stream->output.size + queued(stream) + (stream->tls ? stream->tls->sealed.size : 0);
}

static void on_written(uv_write_t *request, int status)
{
    struct stream *stream = request->handle->data;

    stream->writing = false;
    buffer_reset(&stream->flying, stream->keep);
    stream_account(stream);
    if (stream->closing)
        return;
    if (status) {
        stream_close(stream, status);
        return;
    }
    stream->output_since_ms = stream->hub->now_ms;
    stream_touch(stream);
}

// What the socket did not take now is written by libuv when it can; new output collects meanwhile.
static void write_later(struct stream *stream, struct buffer *wire, size_t sent)
{
    struct buffer empty = stream->flying;
    uv_buf_t rest;
    int err;

    check(!stream->writing && empty.size == 0);
    stream->flying = *wire;
    *wire = empty;
    rest = uv_buf_init((char *)stream->flying.data + sent, (unsigned)(stream->flying.size - sent));
    err = uv_write(&stream->write, (uv_stream_t *)&stream->handle, &rest, 1, on_written);
    if (err) {
        stream_close(stream, err);
        return;
    }
    stream->writing = true;
    stream->flying_left = queued(stream);
    if (stream->output_since_ms == 0 || sent > 0)
        stream->output_since_ms = stream->hub->now_ms;
}

// Returns how many bytes the socket has taken. It may have been closed.
static size_t write_some(struct stream *stream, struct slice bytes)
{
    uv_buf_t all = uv_buf_init((char *)(uintptr_t)bytes.data, (unsigned)bytes.size);
    int result = uv_try_write((uv_stream_t *)&stream->handle, &all, 1);

    if (result < 0 && result != UV_EAGAIN)
        stream_close(stream, result);
    return result > 0 ? (size_t)result : 0;
}

// Seals and sends what fits one record by the hub's buffer, which stays in the cache. What the
// socket does not take is the connection's own again.
static int write_record(struct stream *stream)
{
    struct buffer *record = &stream->hub->sealed;
    size_t sent;
    int err;

    record->size = 0;
    err = tls_seal_into(stream->tls, buffer_slice(&stream->output), record);
    if (err)
        return err;
    sent = write_some(stream, buffer_slice(record));
    buffer_add(&stream->tls->sealed, record->data + sent, record->size - sent);
    return 0;
}

static int seal_output(struct stream *stream)
{
    size_t size = stream->output.size;

    if (size > 0 && size <= TLS_RECORD && stream->tls->sealed.size == 0)
        return write_record(stream);
    return tls_seal(stream->tls, buffer_slice(&stream->output));
}

// What is to leave now: what was collected; with TLS sealed, and as far as it has not left by that.
static struct buffer *wire_of(struct stream *stream)
{
    struct tls *tls = stream->tls;

    if (!stream_is_coming(stream) && stream->output.size) {
        if (stream->calls->sending)
            stream->calls->sending(stream);
        stream->handed += stream->output.size;
    }
    if (!tls)
        return &stream->output;
    if (tls->is_open) {
        if (seal_output(stream))
            stream_close(stream, UV_EPROTO);
        buffer_reset(&stream->output, stream->keep);
        if (stream->finishing)
            tls_finish(tls);
    }
    return &tls->sealed;
}

// True when all of it is out.
static bool write_now(struct stream *stream, struct buffer *wire)
{
    size_t sent = write_some(stream, buffer_slice(wire));

    if (stream->closing)
        return false;
    if (sent < wire->size) {
        write_later(stream, wire, sent);
        stream_account(stream);
        return false;
    }
    buffer_reset(wire, stream->keep);
    return true;
}

static void stream_flush(struct stream *stream)
{
    struct buffer *wire;

    if (stream->closing || stream->connecting || stream->writing) {
        stream_account(stream);
        return;
    }
    wire = wire_of(stream);
    if (stream->closing || (wire->size && !stream->undecided && !write_now(stream, wire)))
        return;
    buffer_reset(&stream->flying, 0);
    stream_account(stream);
    if (stream->output.size) { // waits until it is known who is there
        if (!stream->output_since_ms)
            stream->output_since_ms = stream->hub->now_ms;
        return;
    }
    stream->output_since_ms = 0;
    if (stream->paused && stream->calls->sent)
        stream->calls->sent(stream);
    if (stream->finishing)
        finish_now(stream);
}

void hub_flush(struct hub *hub)
{
    struct stream *stream;

    hub_shake_hands(hub);
    while ((stream = TAILQ_FIRST(&hub->touched))) {
        TAILQ_REMOVE(&hub->touched, stream, touched);
        stream->is_touched = false;
        stream_flush(stream);
    }
    uploads_continue(hub);
}

// --- Opening -------------------------------------------------------------------------------------

static int begin(struct stream *stream, int err)
{
    if (err == 0 && stream->hub->count_max && stream->hub->count > stream->hub->count_max)
        err = UV_EMFILE;
    if (err) {
        stream_close(stream, err);
        return err;
    }
    uv_tcp_nodelay(&stream->handle, 1);
    stream->undecided = stream->takes_tls && stream->hub->tls;
    stream_read_on(stream);
    return 0;
}

int stream_accept(struct stream *stream, uv_stream_t *listener)
{
    return begin(stream, uv_accept(listener, (uv_stream_t *)&stream->handle));
}

int stream_adopt(struct stream *stream, int descriptor)
{
    return begin(stream, uv_tcp_open(&stream->handle, descriptor));
}

static void on_connect(uv_connect_t *request, int status)
{
    struct stream *stream = request->handle->data;

    stream->connecting = false;
    stream->hub->dirty = true;
    if (stream->closing)
        return;
    if (status) {
        stream_close(stream, status);
        return;
    }
    stream->output_since_ms = 0;
    uv_tcp_nodelay(&stream->handle, 1);
    stream_touch(stream);
    stream_read_on(stream);
    if (stream->tls)
        stream->input_since_ms = stream->hub->now_ms; // it is to answer our hello
    else if (stream->calls->connected)
        stream->calls->connected(stream);
}

void stream_connect(struct stream *stream, const struct sockaddr *address)
{
    int err;

    check(!stream->connecting && !stream->reading);
    stream->connecting = stream->dials = true;
    stream->output_since_ms = stream->hub->now_ms;
    err = uv_tcp_connect(&stream->connect, &stream->handle, address, on_connect);
    if (err)
        stream_close(stream, err);
}

void stream_keep_alive(struct stream *stream, uint64_t timeout_ms)
{
    unsigned user = (unsigned)timeout_ms;
    unsigned seconds = (unsigned)(timeout_ms / 1000);
    int probes = KEEP_ALIVE_PROBES;
    uv_os_fd_t fd;

    if (uv_fileno((uv_handle_t *)&stream->handle, &fd))
        return;
    setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &user, sizeof user);
    uv_tcp_keepalive(&stream->handle, 1, seconds ? seconds : 1);
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &probes, sizeof probes);
}

struct sockaddr_storage stream_peer(const struct stream *stream)
{
    struct sockaddr_storage address = {0};
    int size = sizeof address;

    (void)uv_tcp_getpeername(&stream->handle, (struct sockaddr *)&address, &size);
    return address;
}

// --- Stalls --------------------------------------------------------------------------------------

// The kernel accepts more bytes only when a third of its buffer is free, which can be megabytes. A
// slow reader's progress shows much sooner in the bytes that it has not acknowledged.
static bool kernel_has_sent(struct stream *stream)
{
    int before = stream->unacknowledged;
    uv_os_fd_t fd;

    return uv_fileno((uv_handle_t *)&stream->handle, &fd) == 0 &&
           ioctl(fd, TIOCOUTQ, &stream->unacknowledged) == 0 && stream->unacknowledged < before;
}

static bool has_stalled(struct stream *stream)
{
    uint64_t now = stream->hub->now_ms;
    size_t left = queued(stream);

    if (stream->writing && (kernel_has_sent(stream) || left < stream->flying_left))
        stream->output_since_ms = now;
    stream->flying_left = left;
    if (stream->shut)
        return now - stream->output_since_ms > FINISH_MS;
    if (stream->stall_ms == 0)
        return false;
    if (stream->input_since_ms && !stream->is_starved &&
        now - stream->input_since_ms > stream->stall_ms + stream->input.size / FRAME_RATE)
        return true;
    if (!stream->output_since_ms || now - stream->output_since_ms <= stream->stall_ms)
        return false;
    if (stream->connecting || stream->finishing || stream->paused)
        return true;
    return stream_unsent(stream) > stream->unread_max;
}

static void shortage_relieve(struct stream *stream)
{
    if (!stream->input.size || stream->finishing)
        buffer_done(&stream->input);
    if (!stream->output.size)
        buffer_done(&stream->output);
    stream_account(stream);
    if (pressure_evicts(stream)) {
        stream_close(stream, UV_ETIMEDOUT);
    } else if (pressure_upload_gives_up(stream)) {
        stream->has_starved = true;
        stream_offer_later(stream);
    }
}

void hub_sweep(struct hub *hub)
{
    struct stream *stream;
    bool is_short;

    uploads_continue(hub);
    is_short = hub->ledger &&
               (hub->ledger->shortages != hub->shortages || hub->ledger->used > hub->ledger->max);
    if (is_short)
        hub->shortages = hub->ledger->shortages;
    TAILQ_FOREACH(stream, &hub->all, entry) {
        if (!stream->closing && has_stalled(stream))
            stream_close(stream, UV_ETIMEDOUT);
        if (!stream->closing && is_short && pressure_applies(stream))
            shortage_relieve(stream);
    }
}
