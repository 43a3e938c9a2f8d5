// SPDX-License-Identifier: Apache-2.0
// Appending and handing over. The invariant: every byte accepted fits into prepared room, namely
// the rest of the current segment or the spares, so that what is in the buffer can always be
// written.
//
// A group never straddles segments; a spare therefore wastes at most half (a group takes no more),
// and that is what the room of spares is counted with. A write or sync that fails is fatal: after
// a failed sync nobody knows what the disk holds (Rebello et al., "Can Applications Recover from
// fsync Failures?", 2020), so nothing is tried again and nothing more becomes durable.
//
// Concurrent writes can merge into a key of any size, and repair must log it atomically. For such a
// record the next segment grows until it can hold everything that is pending.
//
// In mode interval a sync begins a while before the oldest write is an interval old, and writes go
// on beside it. They wait only where it has not ended by then, so that no more is ever at stake
// than was taken in the time of one interval; and at the end of a segment.
#include "node/store/wal/log.h"

#include "base/check.h"
#include "base/err.h"

enum { LOG_GROUP_BYTES = 256 << 10, LOG_KEEP_BYTES = 4 << 20, RECORD_BYTES_MAX = 1 << 30 };
enum { SYNC_SHARE = 4 }; // of an interval so much is left for its sync

// Tags of jobs: a write's is the position it ends at; a sync's the position it makes durable.
#define LOG_TAG_SYNC (UINT64_C(1) << 63)

static uint64_t filling_end(const struct log *log)
{
    return log->filling_from + log->filling.size;
}

uint64_t log_end(const struct log *log)
{
    return filling_end(log);
}

uint64_t log_durable(const struct log *log)
{
    return log->settings.interval_ms ? log->written : log->synced;
}

static size_t current_left(const struct log *log)
{
    return log->has_current ? log->capacity + log->current_extra - log->current_used : 0;
}

// Bytes that may wait in both buffers for a place on the disk.
static uint64_t log_room(const struct log *log, enum log_use use)
{
    uint32_t spares = log->spare_count;
    uint64_t left = current_left(log), most = LOG_PENDING_MAX + log->next_extra;
    uint64_t ahead;

    if (use == LOG_USE_PUT)
        spares = spares ? spares - 1 : 0;
    ahead = (uint64_t)spares * (log->capacity / 2) + (spares ? log->next_extra : 0);
    if (ahead < left)
        ahead = left;
    return ahead < most ? ahead : most;
}

static uint64_t log_pending(const struct log *log)
{
    return log->filling.size + log->flying.size - log->flying_sent;
}

bool log_is_short(const struct log *log)
{
    return log_pending(log) + log->group_bytes > log_room(log, LOG_USE_PUT);
}

// ---------------------------------------------------------------- filling

static void group_open(struct log *log)
{
    if (log->group_at != SIZE_MAX)
        return;
    log->group_at = log->filling.size;
    buffer_reserve(&log->filling, GROUP_HEADER_SIZE);
    log->filling.size += GROUP_HEADER_SIZE;
}

static void group_close(struct log *log)
{
    size_t payload;
    size_t pad;

    if (log->group_at == SIZE_MAX)
        return;
    payload = log->filling.size - log->group_at - GROUP_HEADER_SIZE;
    check(payload > 0 && payload <= UINT32_MAX);
    pad = group_size(payload) - GROUP_HEADER_SIZE - payload;
    memset(buffer_reserve(&log->filling, pad), 0, pad);
    log->filling.size += pad;
    bytes_put_u32(log->filling.data + log->group_at + 12, (uint32_t)payload);
    log->group_at = SIZE_MAX;
}

// Makes room for the oversized record of `size` bytes at the end of the buffer.
static int next_grow(struct log *log, size_t size)
{
    size_t extra = log_pending(log);
    int err;

    if (size > RECORD_BYTES_MAX)
        return ERR_TOO_LARGE;
    if (!log->spare_count || extra - size > size + LOG_PENDING_MAX)
        return log->full ? ERR_DISK_FULL : ERR_OVERLOADED;
    if (extra <= log->next_extra)
        return 0;
    err = log->disk->calls->grow(log->disk, log->spares[0], log->disk->segment_size + extra);
    if (!err)
        log->next_extra = extra;
    return err;
}

// Where the buffer ended before an append, and where the records of that append begin.
struct append {
    size_t size, group_at, first;
    bool has_data;
};

static struct append append_begin(struct log *log, enum log_type type)
{
    struct append append = {.size = log->filling.size,
                            .group_at = log->group_at,
                            .has_data =
                                type != LOG_ACCEPTOR && type != LOG_OPEN && type != LOG_META};

    group_open(log);
    append.first = log->filling.size;
    return append;
}

// Takes the records back if there is no room for them.
static int append_end(struct log *log, struct append append, enum log_use use)
{
    size_t added = log->filling.size - append.first;
    int err = log->fatal;

    if (!err && added > log->record_max)
        err = next_grow(log, added);
    if (!err && log_pending(log) + GROUP_ALIGN > log_room(log, use))
        err = log->full ? ERR_DISK_FULL : ERR_OVERLOADED;
    if (err) {
        log->filling.size = append.size;
        log->group_at = append.group_at;
        return err;
    }
    if (append.has_data)
        log->data_end = filling_end(log);
    if (log->filling.size - log->group_at >= log->group_bytes)
        group_close(log);
    return 0;
}

int log_append(struct log *log, const struct log_record *record, enum log_use use,
               uint64_t *out_position)
{
    struct append append = append_begin(log, record->type);
    uint64_t position;
    int err;

    log_record_encode(record, &log->filling);
    position = filling_end(log);
    err = append_end(log, append, use);
    if (!err)
        *out_position = position;
    return err;
}

int log_append_all(struct log *log, struct log_apply *applies, uint32_t count, enum log_use use)
{
    struct append append = append_begin(log, LOG_APPLY);
    struct log_record record = {.type = LOG_APPLY};

    for (uint32_t i = 0; i < count; i++) {
        record.key = *applies[i].key;
        record.delta = *applies[i].delta;
        log_record_encode(&record, &log->filling);
        applies[i].position = filling_end(log);
    }
    return append_end(log, append, use);
}

uint64_t log_cut(struct log *log)
{
    group_close(log);
    return filling_end(log);
}

// ---------------------------------------------------------------- handing over

static void job_submit(struct log *log, uint64_t segment, uint64_t offset, struct slice bytes,
                       uint64_t tag)
{
    bool sync = tag & LOG_TAG_SYNC;
    struct disk_job job = {DISK_WRITE, segment, offset, bytes, sync, tag};

    log->writes += 1;
    if (sync)
        log->syncing = tag & ~LOG_TAG_SYNC;
    log->disk->calls->submit(log->disk, &job);
}

static struct log_segment *segment_newest(const struct log *log)
{
    return (struct log_segment *)(void *)(log->segments.data + log->segments.size) - 1;
}

// Begins the next prepared segment at a position. What the old one got is synced first, since the
// header of the new one will say that it was.
static void segment_begin(struct log *log, uint64_t position)
{
    uint64_t id = log->spares[0];
    uint8_t *bytes = log->headers[log->next_header];
    struct segment_header header = {
        .segment = id,
        .store = log->settings.store,
        .base = position,
        .previous_end = log->previous_end,
        .size = log->disk->segment_size,
        .salt = log->settings.salt,
    };

    check(log->spare_count > 0);
    if (log->has_current && log->syncing < position)
        job_submit(log, segment_newest(log)->id, 0, (struct slice){0}, position | LOG_TAG_SYNC);
    log->spare_count -= 1;
    memmove(log->spares, log->spares + 1, log->spare_count * sizeof *log->spares);
    log->next_header = (log->next_header + 1) % (LOG_SPARES + 1);
    segment_header_put(&header, bytes);
    buffer_add(&log->segments, &(struct log_segment){id, position}, sizeof(struct log_segment));
    log->has_current = true;
    log->current_used = 0;
    log->current_extra = log->next_extra;
    log->next_extra = 0;
    job_submit(log, id, 0, slice_of(bytes, SEGMENT_HEADER_SIZE), 0);
}

// Seals the groups of `flying` from flying_sent on that fit the current segment; returns their
// bytes.
static size_t groups_seal(struct log *log)
{
    size_t end = log->flying_sent;
    uint64_t segment = segment_newest(log)->id;

    while (end < log->flying.size) {
        uint8_t *group = log->flying.data + end;
        uint32_t payload = bytes_u32(group + 12);
        struct group_header header = {segment, log->flying_from + end, log->synced, payload,
                                      log->settings.salt};

        if (end - log->flying_sent + group_size(payload) > current_left(log))
            break;
        group_seal(group, &header);
        end += group_size(payload);
    }
    return end - log->flying_sent;
}

// Gives the writer what fits prepared segments. One job a segment.
static void flying_send(struct log *log)
{
    while (log->flying_sent < log->flying.size) {
        uint64_t position = log->flying_from + log->flying_sent;
        size_t size = log->has_current ? groups_seal(log) : 0;

        if (size == 0 && (log->spare_count == 0 || log->is_beside))
            return;
        if (size == 0) {
            segment_begin(log, position);
            continue;
        }
        segment_newest(log)->end = position + size;
        log->previous_end = position + size;
        job_submit(log, segment_newest(log)->id, SEGMENT_HEADER_SIZE + log->current_used,
                   slice_of(log->flying.data + log->flying_sent, size),
                   (position + size) | (log->settings.interval_ms ? 0 : LOG_TAG_SYNC));
        check(size <= current_left(log));
        log->current_used += size;
        log->flying_sent += size;
        check(log->flying_sent <= log->flying.size);
    }
}

static void buffers_swap(struct log *log)
{
    struct buffer empty = log->flying;

    check(log->writes == 0 && log->flying_sent == log->flying.size);
    group_close(log);
    log->flying = log->filling;
    log->flying_from = log->filling_from;
    log->flying_sent = 0;
    buffer_reset(&empty, LOG_KEEP_BYTES);
    log->filling_from += log->flying.size;
    log->filling = empty;
}

static uint64_t sync_at_ms(const struct log *log)
{
    return log->sync_by_ms - log->settings.interval_ms / SYNC_SHARE;
}

// Writes wait for the sync that ends a segment, so little is left for that one.
static bool sync_is_due(const struct log *log, uint64_t now_ms)
{
    uint64_t unsynced = log->written - log->synced;

    return log->want_sync || now_ms >= sync_at_ms(log) ||
           (unsynced >= log->group_bytes && unsynced > current_left(log));
}

static void sync_submit(struct log *log, uint64_t now_ms)
{
    struct disk_job job = {.op = DISK_SYNC, .tag = log->written};

    if (!log->settings.interval_ms || log->written <= log->syncing) {
        log->sync_by_ms = log->held_ms = 0;
        return;
    }
    if (!log->sync_by_ms)
        log->sync_by_ms = now_ms + log->settings.interval_ms;
    if (log->syncing > log->synced || !sync_is_due(log, now_ms))
        return;
    log->want_sync = false;
    log->is_beside = true;
    log->hold_at_ms = log->sync_by_ms + log->held_ms;
    log->sync_by_ms = log->held_ms = 0;
    log->syncing = log->written;
    job.segment = segment_newest(log)->id;
    log->disk->calls->submit(log->disk, &job);
}

// The next sync lets writes go on for as much longer as they were held, or they would wait for that
// one from its beginning.
static void hold_pass(struct log *log, uint64_t now_ms)
{
    if (log->hold_at_ms && now_ms > log->hold_at_ms) {
        log->held_ms += log->sync_by_ms ? now_ms - log->hold_at_ms : 0;
        log->hold_at_ms = now_ms;
    }
    if (!log->is_beside)
        log->hold_at_ms = 0;
}

static bool takes_writes(const struct log *log, uint64_t now_ms)
{
    return log->writes == 0 && log->flying_sent == log->flying.size &&
           !(log->is_beside && now_ms >= log->hold_at_ms);
}

// ---------------------------------------------------------------- room

static void op_submit(struct log *log, enum disk_op op, uint64_t segment)
{
    struct disk_job job = {.op = op, .segment = segment};

    if (op == DISK_BALLAST)
        job.offset = log->settings.reserve_limit;
    log->preparing |= op == DISK_PREPARE;
    log->reserve_job |= op == DISK_BALLAST;
    log->disk->calls->submit(log->disk, &job);
}

static bool wants_segment(const struct log *log)
{
    return !log->preparing && log->spare_count < (log->yields ? 1 : LOG_SPARES);
}

static bool wants_reserve(const struct log *log)
{
    return !log->preparing && !log->reserve_job && !log->reserve_there && !log->yields &&
           log->spare_count == LOG_SPARES;
}

// What failed for want of room is tried again after a while.
static bool is_due(bool failed, uint64_t *at_ms, uint64_t now_ms, uint32_t retry_ms)
{
    if (!failed)
        return true;
    if (*at_ms == 0)
        *at_ms = now_ms + retry_ms;
    if (now_ms < *at_ms)
        return false;
    *at_ms = 0;
    return true;
}

static void room_keep(struct log *log, uint64_t now_ms)
{
    if (wants_segment(log) && is_due(log->full, &log->segment_ms, now_ms, log->settings.retry_ms))
        op_submit(log, DISK_PREPARE, log->next_id);
    if (wants_reserve(log) &&
        is_due(log->reserve_short, &log->reserve_ms, now_ms, log->settings.retry_ms))
        op_submit(log, DISK_BALLAST, 0);
}

void log_trim(struct log *log)
{
    op_submit(log, DISK_TRIM, 0);
}

void log_reserve_grow(struct log *log)
{
    if (log->reserve_job)
        return;
    log->settings.reserve_limit = 0;
    log->reserve_there = false;
}

bool log_release_reserve(struct log *log)
{
    log->reserve_there = false;
    log->reserve_short = true;
    log->yields = true;
    // Without another segment the log would end with this one, and not even a delete go on.
    if (log->disk->calls->release(log->disk, log->spare_count ? 0 : 1))
        return true;
    if (log->spare_count == LOG_SPARES) // the next try finds it among the dropped ones
        op_submit(log, DISK_DROP, log->spares[--log->spare_count]);
    return false;
}

void log_submit(struct log *log, uint64_t now_ms)
{
    if (log->fatal)
        return;
    room_keep(log, now_ms);
    flying_send(log);
    hold_pass(log, now_ms);
    sync_submit(log, now_ms);
    if (log->filling.size > 0 && takes_writes(log, now_ms)) {
        buffers_swap(log);
        flying_send(log);
    }
}

// ---------------------------------------------------------------- what the disk has done

static void write_done(struct log *log, const struct disk_done *done)
{
    uint64_t position = done->tag & ~LOG_TAG_SYNC;

    check(log->writes > 0);
    log->writes -= 1;
    if (position > log->written)
        log->written = position;
    if ((done->tag & LOG_TAG_SYNC) && position > log->synced)
        log->synced = position;
    check(log->synced <= log->written && log->written <= log->flying_from + log->flying_sent);
}

static void sync_done(struct log *log, const struct disk_done *done)
{
    check(log->is_beside && done->tag == log->syncing && done->tag <= log->written);
    log->is_beside = false;
    log->synced = done->tag;
}

static void prepare_done(struct log *log, const struct disk_done *done)
{
    log->preparing = false;
    if (done->err) {
        log->full = true;
        return;
    }
    log->spares[log->spare_count++] = done->segment;
    log->next_id = done->segment + 1;
    if (log->spare_count == LOG_SPARES)
        log->full = false;
}

static void reserve_done(struct log *log, const struct disk_done *done)
{
    log->reserve_job = false;
    log->reserve_small = log->settings.reserve_limit > 0;
    log->reserve_there = !done->err;
    log->reserve_short = done->err != 0;
}

static void done_take(struct log *log, const struct disk_done *done)
{
    if (done->op == DISK_TRIM)
        return;
    if (done->op == DISK_DROP) {
        if (log->segment_ms)
            log->segment_ms = 1; // the one given up can be used again at once
        return;                  // a file that stays is met again at the next start
    }
    if (done->err &&
        (done->op == DISK_WRITE || done->op == DISK_SYNC || done->err != ERR_DISK_FULL)) {
        log->fatal = ERR_IO;
        return;
    }
    if (done->op == DISK_WRITE)
        write_done(log, done);
    if (done->op == DISK_SYNC)
        sync_done(log, done);
    if (done->op == DISK_PREPARE)
        prepare_done(log, done);
    if (done->op == DISK_BALLAST)
        reserve_done(log, done);
}

int log_poll(struct log *log)
{
    struct disk_done done;

    while (!log->fatal && log->disk->calls->poll(log->disk, &done))
        done_take(log, &done);
    return log->fatal;
}

// ---------------------------------------------------------------- the rest

void log_drop(struct log *log, uint64_t position)
{
    const struct log_segment *segments = (const void *)log->segments.data;
    size_t count = log->segments.size / sizeof *segments;
    size_t gone = 0;

    check(position <= log->synced); // what is behind it may be nowhere else
    // The newest stays: the next header points at its end.
    for (; gone + 1 < count && segments[gone].end <= position; gone++)
        op_submit(log, DISK_DROP, segments[gone].id);
    buffer_drop(&log->segments, gone * sizeof *segments);
}

uint64_t log_deadline(const struct log *log)
{
    uint64_t deadline = UINT64_MAX;

    if (log->sync_by_ms && log->syncing <= log->synced) // else the disk ends the wait
        deadline = sync_at_ms(log);
    if (log->segment_ms && wants_segment(log) && log->segment_ms < deadline)
        deadline = log->segment_ms;
    if (log->reserve_ms && wants_reserve(log) && log->reserve_ms < deadline)
        deadline = log->reserve_ms;
    return deadline;
}

// Puts are only as safe as the reserve, so they wait for it.
static int reserve_open(struct log *log)
{
    log->reserve_short = !wants_reserve(log);
    if (!log->reserve_short)
        op_submit(log, DISK_BALLAST, 0);
    while (!log->fatal && log->reserve_job) {
        if (!log->disk->calls->wait(log->disk))
            return ERR_IO;
        log_poll(log);
    }
    return log->fatal;
}

int log_open(struct log *log, struct disk *disk, const struct log_settings *settings,
             struct log_recovered *recovered, uint64_t covered)
{
    const uint64_t *voids = (const void *)recovered->voids.data;
    uint64_t from = recovered->end > covered ? recovered->end : covered;

    *log = (struct log){.disk = disk, .settings = *settings, .group_at = SIZE_MAX};
    log->yields = settings->yields;
    log->capacity = (disk->segment_size - SEGMENT_HEADER_SIZE) & ~(size_t)(GROUP_ALIGN - 1);
    log->group_bytes = log->capacity / 8 < LOG_GROUP_BYTES ? log->capacity / 8 : LOG_GROUP_BYTES;
    log->record_max = log->capacity / 2 - log->group_bytes - GROUP_HEADER_SIZE - GROUP_ALIGN;
    log->segments = recovered->segments;
    recovered->segments = (struct buffer){0};
    log->previous_end = recovered->end;
    log->next_id = recovered->next_id;
    log->filling_from = log->data_end = log->written = log->synced = log->syncing = from;
    for (size_t i = 0; i < recovered->voids.size / sizeof *voids; i++)
        op_submit(log, DISK_DROP, voids[i]);
    while (!log->fatal && !log->full && (log->preparing || wants_segment(log))) {
        if (!log->preparing)
            op_submit(log, DISK_PREPARE, log->next_id);
        if (!disk->calls->wait(disk))
            return ERR_IO;
        log_poll(log);
    }
    return log->fatal ? log->fatal : reserve_open(log);
}

void log_done(struct log *log)
{
    buffer_done(&log->filling);
    buffer_done(&log->flying);
    buffer_done(&log->segments);
    *log = (struct log){0};
}
