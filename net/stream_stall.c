// SPDX-License-Identifier: Apache-2.0
// Closes connections whose other side has stopped sending or reading.
#include "net/pressure.h"
#include "net/stream_private.h"

#include <sys/ioctl.h>

enum {
    FINISH_MS = 1000, // to wait for the other side's end
    FRAME_RATE = 64   // bytes a millisecond (64 KiB a second) that a long frame must keep up
};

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
    size_t left = uv_stream_get_write_queue_size((const uv_stream_t *)&stream->handle);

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

void hub_sweep(struct hub *hub)
{
    struct stream *stream;

    pressure_sweep_begin(hub);
    TAILQ_FOREACH(stream, &hub->all, entry) {
        if (!stream->closing && has_stalled(stream))
            stream_close(stream, UV_ETIMEDOUT);
        if (!stream->closing && stream->pressure)
            pressure_relieve(stream);
        if (stream->wait.is_measured)
            stream_note_unread(stream);
    }
}
