// SPDX-License-Identifier: Apache-2.0
// Reading. A corrupt block, and the rest of its file if the header is corrupt, is skipped: its dots
// stay missing for the feed, which asks another owner.
#include "base/err.h"
#include "node/store/feed/feed_state.h"
#include "node/store/memory/state.h"

struct reading {
    struct store *store;
    const struct store_changes *ask;
    struct buffer runs; // of the present entry
    struct slice base;  // the key of the block's last full entry
    struct buffer key;  // of a short entry
    size_t bytes;
    uint64_t stopped; // the position at which to continue; 0: not stopped
};

static void runs_read(struct reader *reader, struct buffer *runs, struct clock *out)
{
    uint64_t count = reader_varint(reader);

    runs->size = 0;
    for (uint64_t i = 0; i < count && !reader->failed; i++) {
        struct run run;

        run.actor = reader_u64(reader);
        run.first = reader_varint(reader);
        run.last = run.first + reader_varint(reader);
        buffer_add(runs, &run, sizeof run);
    }
    reader->failed |= count == 0;
    *out = (struct clock){(void *)runs->data, (uint32_t)count, (uint32_t)count, NULL};
}

static bool short_entry_read(struct reader *reader, struct reading *reading,
                             struct store_change *change)
{
    uint64_t common = reader_varint(reader);
    struct slice rest = reader_slice(reader, reader_varint(reader));

    if (reader->failed || change->kind != STORE_CHANGE_KEY || change->dots.count != 1 ||
        common > reading->base.size)
        return false;
    reading->key.size = 0;
    buffer_add(&reading->key, reading->base.data, common);
    buffer_add_slice(&reading->key, rest);
    change->key = buffer_slice(&reading->key);
    change->dots.runs->first = ++change->dots.runs->last;
    return true;
}

// `out` has the previous entry of the block.
static bool entry_read(struct reader *reader, struct reading *reading, struct store_change *out)
{
    uint8_t first = reader_u8(reader);

    if (first == ENTRY_SHORT)
        return short_entry_read(reader, reading, out);
    *out = (struct store_change){.kind = (enum store_change_kind)(first >> ENTRY_KIND_SHIFT),
                                 .shards = 1U << (first & ((1 << ENTRY_KIND_SHIFT) - 1))};
    out->low = reader_u16(reader);
    runs_read(reader, &reading->runs, &out->dots);
    if (entry_has_name(out->kind)) {
        uint8_t bucket_size = reader_u8(reader);
        uint16_t key_size = reader_u16(reader);

        out->bucket = reader_slice(reader, bucket_size);
        out->key = reading->base = reader_slice(reader, key_size);
    }
    if (out->kind == STORE_CHANGE_FOLD && !reader->failed)
        out->fold = out->dots.runs[--out->dots.count];
    return !reader->failed;
}

static void stop_at(struct reading *reading, uint64_t position)
{
    reading->stopped = position > reading->ask->from ? position : reading->ask->from;
    reading->stopped += reading->stopped == 0;
}

static void block_take(struct reading *reading, const uint8_t *block)
{
    struct reader reader =
        reader_of(slice_of(block + BLOCK_HEADER_SIZE, bytes_u32(block + BLOCK_SIZE)));
    uint64_t from = bytes_u64(block + BLOCK_FROM);
    struct store_change change = {0};

    if (reading->bytes >= reading->ask->bytes_max && from > reading->ask->from) {
        stop_at(reading, from);
        return;
    }
    reading->bytes += reader_left(&reader);
    while (reader_left(&reader) && entry_read(&reader, reading, &change)) {
        if (!reading->ask->take(reading->ask->data, &change)) {
            stop_at(reading, from);
            return;
        }
    }
}

static void memory_take(struct reading *reading, const uint8_t *bytes, size_t size)
{
    for (size_t at = 0; at < size && !reading->stopped;
         at += BLOCK_HEADER_SIZE + bytes_u32(bytes + at + BLOCK_SIZE)) {
        if (bytes_u64(bytes + at + BLOCK_UPTO) >= reading->ask->from)
            block_take(reading, bytes + at);
    }
}

// Reads a block whose header is known, and takes it if its checksum matches.
static void file_block_take(struct reading *reading, const struct feed_file *file, uint64_t at,
                            size_t size)
{
    struct feed_log *log = reading->store->feed;
    uint8_t *block = buffer_reserve(&log->block, size);

    if (!log->files->calls->read(log->files, file, at, size, block) &&
        BLOCK_HEADER_SIZE + (size_t)bytes_u32(block + BLOCK_SIZE) == size &&
        bytes_u64(block) == block_sum(block, reading->store->id))
        block_take(reading, block);
}

static void file_take(struct reading *reading, const struct feed_file *file)
{
    struct feed_files *files = reading->store->feed->files;
    uint8_t header[BLOCK_HEADER_SIZE];
    size_t size;

    for (uint64_t at = 0; at < file->size && !reading->stopped; at += size) {
        int err = files->calls->read(files, file, at, sizeof header, header);

        if (err == ERR_AGAIN)
            stop_at(reading, 0);
        if (err)
            return;
        size = BLOCK_HEADER_SIZE + (size_t)bytes_u32(header + BLOCK_SIZE);
        if (size > file->size - at)
            return;
        if (bytes_u64(header + BLOCK_UPTO) >= reading->ask->from)
            file_block_take(reading, file, at, size);
    }
}

uint64_t store_changes(struct store *store, const struct store_changes *ask)
{
    struct feed_log *log = store->feed;
    struct reading reading = {.store = store, .ask = ask};

    for (uint32_t i = 0; i < log->count && !reading.stopped; i++) {
        const struct feed_segment *segment = &log->segments[i];

        if (segment->file.upto < ask->from)
            continue;
        if (segment->bytes)
            memory_take(&reading, segment->bytes, segment->file.size);
        else
            file_take(&reading, &segment->file);
    }
    if (log->open.size) {
        block_close(log);
        memory_take(&reading, log->open.data, log->open.size);
    }
    buffer_done(&reading.runs);
    buffer_done(&reading.key);
    return reading.stopped ? reading.stopped : log_end(&store->log) + 1;
}
