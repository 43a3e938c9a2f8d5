// SPDX-License-Identifier: Apache-2.0
// The rules that keep this simple: `closed` comes from libuv's close callback only, so no call into
// a connection ever frees it; a connection that is closing makes no further calls to its owner.
#include "net/stream.h"

#include "base/check.h"
#include "net/pressure.h"
#include "net/stream_private.h"
#include "net/uptime.h"

#include <errno.h>
#include <stdlib.h>

void hub_init(struct hub *hub, uv_loop_t *uv, size_t read_size)
{
    *hub = (struct hub){.uv = uv, .now_ms = uptime_us() / 1000, .read_size = read_size};
    hub->memory = memory_new(read_size);
    TAILQ_INIT(&hub->all);
    TAILQ_INIT(&hub->touched);
    TAILQ_INIT(&hub->again);
    TAILQ_INIT(&hub->shaking);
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
                 stream->late.capacity +
                 (stream->tls ? stream->tls->sealed.capacity + stream->tls->peeked.capacity : 0);

    if (now != stream->accounted && stream->account)
        account_update(stream->account, &stream->accounted, now);
}

void stream_set_account(struct stream *stream, struct account *account)
{
    account_update(stream->account, &stream->accounted, 0);
    stream->account = account;
    stream_account(stream);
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
    buffer_done(&stream->wait.marks);
    if (tls) {
        buffer_done(&tls->sealed);
        buffer_done(&tls->peeked);
    }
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
    if (!stream->reading) { // libuv then calls on_read without reading
        *out = uv_buf_init(NULL, 0);
        return;
    }
    if (stream->pressure && ledger_is_exhausted(stream->pressure->ledger) && !stream->uploaded)
        size = LEDGER_TINY;
    if (stream->input.size == 0 || stream->finishing || stream->tls) {
        *out = uv_buf_init((char *)hub->memory, (unsigned)stream_read_limit(stream, size));
        return;
    }
    out->base = (char *)buffer_reserve(&stream->input, size);
    out->len = stream_read_limit(stream, stream->input.capacity - stream->input.size);
}

// Notes since when the other side owes the rest of a frame.
static void note_rest(struct stream *stream, bool progress)
{
    if (stream->input.size == 0 || stream->paused)
        stream->input_since_ms = 0;
    else if (progress || stream->input_since_ms == 0)
        stream->input_since_ms = stream->hub->now_ms;
}

void stream_offer(struct stream *stream, struct slice bytes)
{
    bool shared = bytes.data != stream->input.data;
    struct stream_wait *wait = &stream->wait;
    size_t taken;

    stream->is_stale |= stream->stale_input > 0;
    wait->ms = wait->front_ms + stream->hub->running_ms - wait->since_ms;
    taken = stream->calls->take(stream, bytes);
    wait->front_ms = taken ? 0 : wait->ms;
    wait->since_ms = taken ? wait->arrived_ms : stream->hub->running_ms;
    stream->is_stale = false;
    stream->stale_input -= taken < stream->stale_input ? taken : stream->stale_input;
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
    if ((stream->input.size || stream->uploaded) && stream->pressure)
        pressure_review(stream, taken > 0);
    stream_account(stream);
}

void stream_take_end(struct stream *stream, int err)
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

static void take_read(struct stream *stream, size_t size, const uv_buf_t *buffer)
{
    struct hub *hub = stream->hub;

    if (stream->undecided)
        stream_decide(stream, (uint8_t)buffer->base[0]);
    if (stream->finishing && !stream_is_coming(stream))
        return;
    if (stream->tls) {
        stream_take_sealed(stream, slice_of(hub->memory, size));
        return;
    }
    if ((uint8_t *)buffer->base == hub->memory) {
        stream_offer(stream, slice_of(hub->memory, size));
        return;
    }
    stream->input.size += size;
    stream_offer(stream, buffer_slice(&stream->input));
}

static void take_result(struct stream *stream, ssize_t size, const uv_buf_t *buffer)
{
    bool is_stale;

    if (size == 0)
        return;
    stream->hub->dirty = stream->hub->is_late = true;
    if (size < 0) {
        stream_take_end(stream, (int)size);
        return;
    }
    if (hub_notice_pause(stream->hub))
        stream->stale_unread += (size_t)size;
    is_stale = stream->is_stale = stream->stale_unread > 0;
    stream->stale_unread -=
        (size_t)size < stream->stale_unread ? (size_t)size : stream->stale_unread;
    if (stream->wait.is_measured)
        stream_note_read(stream, (size_t)size, (size_t)size == buffer->len);
    take_read(stream, (size_t)size, buffer);
    stream->is_stale = false;
    if (is_stale)
        stream->stale_input = stream->input.size + stream->late.size;
}

// A paused connection must still notice its client's end. The kernel reports a FIN, but a
// close_notify has to be read. Anything longer stays in the socket until the pause ends.
static void read_close_notify(struct stream *stream)
{
    uv_buf_t buffer = uv_buf_init((char *)stream->hub->memory, TLS_CLOSE_SIZE + 1);
    const struct stream_wait before = stream->wait;
    size_t input_size = stream->input.size;
    ssize_t size = 0;
    uv_os_fd_t fd;

    if (!uv_fileno((uv_handle_t *)&stream->handle, &fd))
        size = recv(fd, buffer.base, buffer.len, MSG_DONTWAIT | MSG_PEEK);
    if (size < 0 && errno == EAGAIN)
        return;
    uv_read_stop((uv_stream_t *)&stream->handle);
    if (size <= 0 || size > TLS_CLOSE_SIZE || !stream->paused)
        return;
    size = recv(fd, buffer.base, stream_read_limit(stream, (size_t)size), MSG_DONTWAIT);
    take_result(stream, size > 0 ? size : 0, &buffer);
    if (stream->input.size == input_size) { // the waiting input is as old as before
        stream->wait.arrived_ms = before.arrived_ms;
        stream->wait.since_ms = before.since_ms;
    }
    stream_account(stream);
}

static void on_read(uv_stream_t *handle, ssize_t size, const uv_buf_t *buffer)
{
    struct stream *stream = handle->data;

    if (stream->reading)
        take_result(stream, size, buffer);
    else
        read_close_notify(stream);
}

void stream_read_now(struct stream *stream)
{
    enum { READS_MAX = 32 }; // as in one poll of libuv
    uv_handle_t *handle = (uv_handle_t *)&stream->handle;
    uv_os_fd_t fd;

    for (int i = 0; i < READS_MAX && stream->reading && !uv_fileno(handle, &fd); i++) {
        uv_buf_t buffer;
        ssize_t size;

        on_alloc(handle, 0, &buffer);
        size = recv(fd, buffer.base, buffer.len, MSG_DONTWAIT);
        if (size < 0 && errno == EAGAIN)
            return;
        take_result(stream, size > 0 ? size : size ? -errno : UV_EOF, &buffer);
    }
}

void stream_read_on(struct stream *stream)
{
    int err;

    if (stream->reading || stream->paused || stream->over || stream->closing ||
        stream->connecting || stream->is_shaking || stream->is_starved)
        return;
    if (stream->is_again && stream->input.size) // reading the end would discard that input
        return;
    stream->reading = stream->wait.may_lag = true;
    err = uv_read_start((uv_stream_t *)&stream->handle, on_alloc, on_read);
    if (err && err != UV_EALREADY) // see stream_pause
        stream_close(stream, err);
}

void stream_pause(struct stream *stream)
{
    stream->paused = true;
    stream->input_since_ms = 0;
    if (stream->reading && !(stream->tls && stream->wait.is_measured)) // see read_close_notify
        uv_read_stop((uv_stream_t *)&stream->handle);
    stream->reading = false;
}

void stream_offer_later(struct stream *stream)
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

    (void)hub_notice_pause(hub);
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

void stream_defer(struct stream *stream)
{
    if (!stream->is_touched || stream->finishing)
        return;
    TAILQ_REMOVE(&stream->hub->touched, stream, touched);
    stream->is_touched = false;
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

void stream_flush(struct stream *stream)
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
    if (hub->uploads)
        pressure_continue(hub);
}
