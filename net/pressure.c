// SPDX-License-Identifier: Apache-2.0
#include "net/pressure.h"

#include "base/check.h"
#include "net/stream_private.h"

#include <sys/ioctl.h>

enum {
    PATIENCE_PART = 5, // of stall_ms, during a shortage
    IDLE_MS = 20,
    SHRUNK_MIN = 4 * STREAM_READ_SIZE // a busy link would grow a smaller buffer again at once
};

void pressure_init(struct pressure *pressure, struct hub *hub, struct ledger *ledger)
{
    *pressure = (struct pressure){.ledger = ledger, .next = hub->pressures};
    TAILQ_INIT(&pressure->uploads);
    hub->pressures = pressure;
}

// ---- uploads ------------------------------------------------------------------------------------

static void upload_note(struct stream *stream)
{
    struct pressure *pressure = stream->pressure;

    if (!stream->uploaded) {
        TAILQ_INSERT_TAIL(&pressure->uploads, stream, upload);
        stream->hub->uploads++;
    }
    if (!stream->uploaded || stream->input.size >= stream->upload_mark + LEDGER_SMALL) {
        stream->upload_since_ms = stream->hub->now_ms;
        stream->upload_mark = stream->input.size;
    }
    pressure->uploaded = pressure->uploaded - stream->uploaded + stream->input.capacity;
    stream->uploaded = stream->input.capacity;
}

void pressure_upload_end(struct stream *stream)
{
    struct pressure *pressure = stream->pressure;

    TAILQ_REMOVE(&pressure->uploads, stream, upload);
    stream->hub->uploads--;
    pressure->uploaded -= stream->uploaded;
    stream->uploaded = 0;
    stream->is_starved = stream->has_starved = false;
    if (pressure->favored == stream)
        pressure->favored = NULL;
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
static bool favor_is_free(const struct pressure *pressure)
{
    return !pressure->favored || (upload_is_idle(pressure->favored, IDLE_MS) &&
                                  pressure->uploaded < pressure->ledger->max / 2);
}

static bool upload_may_grow(struct stream *stream)
{
    struct pressure *pressure = stream->pressure;
    struct ledger *ledger = pressure->ledger;
    uint64_t share = ledger->max / 4;

    if (pressure->uploaded < share && ledger->used + ledger->claimed < ledger->max)
        return true;
    if (stream->is_starved && favor_is_free(pressure) &&
        ledger->used <= pressure->uploaded + 3 * share) {
        pressure->favored = stream;
        pressure->favored_ms = stream->hub->now_ms;
    }
    ledger->shortages += pressure->favored != stream;
    return pressure->favored == stream;
}

// A few bytes of the next frame must not keep the memory of a large one.
static void input_shrink(struct buffer *input)
{
    if (!input->size || input->capacity <= 2 * (input->size + STREAM_READ_SIZE))
        return;
    input->capacity = input->size + STREAM_READ_SIZE;
    input->data = memory_grow(input->data, input->capacity);
}

void pressure_review(struct stream *stream, bool has_taken)
{
    if (has_taken && stream->input.capacity > SHRUNK_MIN)
        input_shrink(&stream->input);
    if (has_taken && stream->uploaded)
        pressure_upload_end(stream);
    if (stream->input.size < LEDGER_SMALL || stream->paused)
        return;
    upload_note(stream);
    if (stream->is_starved || upload_may_grow(stream))
        return;
    stream->is_starved = true;
    stream->reading = false;
    uv_read_stop((uv_stream_t *)&stream->handle);
}

// The time that an upload has waited does not count against the other side.
static void uploads_continue(struct pressure *pressure)
{
    struct stream *stream;

    TAILQ_FOREACH(stream, &pressure->uploads, upload) {
        if (!stream->is_starved)
            continue;
        if (!upload_may_grow(stream))
            break;
        stream->is_starved = stream->has_starved = false;
        stream->upload_since_ms = stream->hub->now_ms;
        stream->input_since_ms = stream->paused ? 0 : stream->hub->now_ms;
        stream_read_on(stream);
    }
}

void pressure_continue(struct hub *hub)
{
    for (struct pressure *pressure = hub->pressures; pressure; pressure = pressure->next)
        uploads_continue(pressure);
}

// ---- shortages ----------------------------------------------------------------------------------

// Whether the upload has waited for stall_ms in a queue that does not move.
static bool upload_gives_up(const struct stream *stream)
{
    const struct pressure *pressure = stream->pressure;

    return stream->is_starved && stream->hub->now_ms - stream->upload_since_ms > stream->stall_ms &&
           stream->hub->now_ms - pressure->favored_ms > stream->stall_ms;
}

static bool holds_memory_idly(const struct stream *stream)
{
    const struct pressure *pressure = stream->pressure;
    uint64_t patience_ms = stream->stall_ms / PATIENCE_PART;

    if (stream->uploaded && stream->reading && upload_is_idle(stream, patience_ms))
        return true;
    return stream->writing && stream->hub->now_ms - stream->output_since_ms > patience_ms &&
           (stream->accounted > LEDGER_SMALL || pressure->ledger->used > pressure->ledger->max);
}

void pressure_sweep_begin(struct hub *hub)
{
    for (struct pressure *pressure = hub->pressures; pressure; pressure = pressure->next) {
        const struct ledger *ledger = pressure->ledger;

        uploads_continue(pressure);
        pressure->is_short = ledger->shortages != pressure->shortages || ledger->used > ledger->max;
        pressure->shortages = ledger->shortages;
    }
}

// One sweep is not enough to evict: after a long loop iteration, every connection looks idle.
void pressure_relieve(struct stream *stream)
{
    bool was_idle = stream->seems_idle;

    if (!stream->pressure->is_short) {
        stream->seems_idle = was_idle && holds_memory_idly(stream);
        return;
    }
    if (!stream->input.size || stream->finishing)
        buffer_done(&stream->input);
    if (!stream->output.size)
        buffer_done(&stream->output);
    stream_account(stream);
    stream->seems_idle = holds_memory_idly(stream);
    if (was_idle && stream->seems_idle) {
        stream_close(stream, UV_ETIMEDOUT);
    } else if (upload_gives_up(stream)) {
        stream->has_starved = true;
        stream_offer_later(stream);
    }
}
