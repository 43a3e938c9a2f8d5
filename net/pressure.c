// SPDX-License-Identifier: Apache-2.0
#include "net/pressure.h"

#include <sys/ioctl.h>

enum {
    PATIENCE_PART = 5, // of stall_ms, during a shortage
    IDLE_MS = 20
};

void pressure_upload_note(struct stream *stream)
{
    struct hub *hub = stream->hub;

    if (!stream->uploaded)
        TAILQ_INSERT_TAIL(&hub->uploads, stream, upload);
    if (!stream->uploaded || stream->input.size >= stream->upload_mark + LEDGER_SMALL) {
        stream->upload_since_ms = hub->now_ms;
        stream->upload_mark = stream->input.size;
    }
    hub->uploaded = hub->uploaded - stream->uploaded + stream->input.capacity;
    stream->uploaded = stream->input.capacity;
}

void pressure_upload_end(struct stream *stream)
{
    struct hub *hub = stream->hub;

    TAILQ_REMOVE(&hub->uploads, stream, upload);
    hub->uploaded -= stream->uploaded;
    stream->uploaded = 0;
    stream->is_starved = stream->has_starved = false;
    if (hub->favored == stream)
        hub->favored = NULL;
}

// Unread bytes in the socket mean that this process is slow, and not the sender.
static bool upload_is_idle(const struct stream *stream, uint64_t ms)
{
    uv_os_fd_t fd;
    int unread = 0;

    if (stream->hub->now_ms - stream->upload_since_ms <= ms)
        return false;
    if (stream->reading && uv_fileno((const uv_handle_t *)&stream->handle, &fd) == 0)
        (void)ioctl(fd, FIONREAD, &unread);
    return unread < LEDGER_TINY;
}

// A slow sender must not hold up the queue, but each change leaves another frame incomplete.
static bool favor_is_free(const struct hub *hub)
{
    return !hub->favored ||
           (upload_is_idle(hub->favored, IDLE_MS) && hub->uploaded < hub->ledger->max / 2);
}

bool pressure_upload_may_grow(struct stream *stream)
{
    struct hub *hub = stream->hub;
    struct ledger *ledger = hub->ledger;
    uint64_t share = ledger->max / 4;

    if (hub->uploaded < share && ledger->used + ledger->claimed < ledger->max)
        return true;
    if (stream->is_starved && favor_is_free(hub) && ledger->used <= hub->uploaded + 3 * share) {
        hub->favored = stream;
        hub->favored_ms = hub->now_ms;
    }
    ledger->shortages += hub->favored != stream;
    return hub->favored == stream;
}

bool pressure_upload_gives_up(const struct stream *stream)
{
    const struct hub *hub = stream->hub;

    return stream->is_starved && hub->now_ms - stream->upload_since_ms > stream->stall_ms &&
           hub->now_ms - hub->favored_ms > stream->stall_ms;
}

static bool holds_memory_idly(const struct stream *stream)
{
    const struct hub *hub = stream->hub;
    uint64_t patience_ms = stream->stall_ms / PATIENCE_PART;

    if (stream->uploaded && stream->reading && upload_is_idle(stream, patience_ms))
        return true;
    return stream->writing && hub->now_ms - stream->output_since_ms > patience_ms &&
           (stream->accounted > LEDGER_SMALL || hub->ledger->used > hub->ledger->max);
}

// One sweep is not enough: after a long loop iteration, every connection looks idle.
bool pressure_evicts(struct stream *stream)
{
    bool was_idle = stream->seems_idle;

    stream->seems_idle = holds_memory_idly(stream);
    return was_idle && stream->seems_idle;
}
