// SPDX-License-Identifier: Apache-2.0
#include "node/store/index/index_run.h"

#include "base/check.h"
#include "base/err.h"
#include "base/rng.h"
#include "node/data/hash.h"
#include "node/store/common/os.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    BLOCK_HEAD = 10,
    BLOCK_LAST = 0x8000,
    VARINT_MAX = 3,            // of a name's sizes
    WRITE_BYTES = 256 << 10,   // at a time
    ROOM_SPARE = 64 << 20,     // left to log and tree
    NAME_SIZE = 2 * 16 + 1 + 1 // of a file
};

static_assert(BLOCK_HEAD + 2 * VARINT_MAX + INDEX_NAME_MAX <= INDEX_BLOCK, "each name has room");

static struct index_run run_of(const struct index_folder *folder, uint64_t first, uint64_t last)
{
    return (struct index_run){.first = first,
                              .last = last,
                              .fd = -1,
                              .seed = rng_mix(folder->id ^ rng_mix(first)) ^ last};
}

static uint64_t block_sum(const struct index_run *run, const uint8_t *block, uint32_t number)
{
    return hash_64(slice_of(block + 8, INDEX_BLOCK - 8)) ^ rng_mix(run->seed + number);
}

// ---------------------------------------------------------------- files

static void name_make(const struct index_run *run, char out[NAME_SIZE])
{
    snprintf(out, NAME_SIZE, "%016" PRIx64 "-%016" PRIx64, run->first, run->last);
}

static int run_make(const struct index_folder *folder, const struct index_run *run)
{
    char name[NAME_SIZE];

    if (folder->fd < 0)
        return memfd_create("quorate-index", MFD_CLOEXEC);
    name_make(run, name);
    return openat(folder->fd, name, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
}

void index_run_close(struct index_run *run)
{
    if (run->fd >= 0)
        close(run->fd);
    run->fd = -1;
}

void index_run_remove(const struct index_folder *folder, struct index_run *run)
{
    char name[NAME_SIZE];

    name_make(run, name);
    if (folder->fd >= 0)
        (void)unlinkat(folder->fd, name, 0);
    index_run_close(run);
}

// Reads a block, and gives what it has in use behind its head.
static int block_read(const struct index_run *run, uint32_t number, uint8_t block[INDEX_BLOCK],
                      struct reader *out)
{
    ssize_t got = pread(run->fd, block, INDEX_BLOCK, (off_t)number * INDEX_BLOCK);
    bool last = number + 1 == run->blocks;
    uint32_t used;

    if (got != INDEX_BLOCK || bytes_u64(block) != block_sum(run, block, number))
        return ERR_DAMAGED;
    used = bytes_u16(block + 8);
    if (!(used & BLOCK_LAST) == last)
        return ERR_DAMAGED;
    used &= ~(uint32_t)BLOCK_LAST;
    if (used < BLOCK_HEAD || used > INDEX_BLOCK)
        return ERR_DAMAGED;
    *out = reader_of(slice_of(block + BLOCK_HEAD, used - BLOCK_HEAD));
    return 0;
}

int index_run_open(const struct index_folder *folder, uint64_t first, uint64_t last,
                   struct index_run *out)
{
    struct index_run run = run_of(folder, first, last);
    uint8_t block[INDEX_BLOCK];
    char name[NAME_SIZE];
    struct reader names;
    struct stat status;
    int err;

    name_make(&run, name);
    run.fd = openat(folder->fd, name, O_RDONLY | O_CLOEXEC);
    if (run.fd < 0)
        return os_err(errno);
    err = fstat(run.fd, &status) != 0 ? os_err(errno) : 0;
    if (!err && (status.st_size <= 0 || status.st_size / INDEX_BLOCK > UINT32_MAX))
        err = ERR_DAMAGED;
    if (!err) {
        run.blocks = (uint32_t)(status.st_size / INDEX_BLOCK);
        err = run.blocks ? block_read(&run, run.blocks - 1, block, &names) : ERR_DAMAGED;
    }
    if (err)
        index_run_close(&run);
    else
        *out = run;
    return err;
}

// ---------------------------------------------------------------- writing

static void block_begin(struct index_writer *writer)
{
    memset(buffer_reserve(&writer->blocks, INDEX_BLOCK), 0, BLOCK_HEAD);
    writer->blocks.size += BLOCK_HEAD;
    writer->name.size = 0;
}

static size_t block_used(const struct index_writer *writer)
{
    return writer->blocks.size - (size_t)(writer->run.blocks - writer->written) * INDEX_BLOCK;
}

static bool has_room(const struct index_folder *folder)
{
    return folder->fd < 0 || os_free_bytes(folder->fd) >= ROOM_SPARE;
}

static void blocks_write(struct index_writer *writer)
{
    uint64_t at = (uint64_t)writer->written * INDEX_BLOCK;

    writer->err = has_room(writer->folder)
                      ? os_write(writer->run.fd, buffer_slice(&writer->blocks), at)
                      : ERR_DISK_FULL;
    writer->written = writer->run.blocks;
    writer->blocks.size = 0;
}

static void block_end(struct index_writer *writer, uint32_t last)
{
    size_t used = block_used(writer);
    uint8_t *block = writer->blocks.data + writer->blocks.size - used;

    memset(block + used, 0, INDEX_BLOCK - used);
    bytes_put_u16(block + 8, (uint16_t)(used | last));
    bytes_put_u64(block, block_sum(&writer->run, block, writer->run.blocks));
    writer->blocks.size += INDEX_BLOCK - used;
    writer->run.blocks += 1;
    if (last || writer->blocks.size >= WRITE_BYTES)
        blocks_write(writer);
}

void index_writer_begin(struct index_writer *writer, const struct index_folder *folder,
                        uint64_t first, uint64_t last)
{
    *writer = (struct index_writer){.folder = folder, .run = run_of(folder, first, last)};
    writer->run.fd = run_make(folder, &writer->run);
    writer->err = writer->run.fd < 0 ? os_err(errno) : 0;
    if (!writer->err)
        block_begin(writer);
}

void index_writer_add(struct index_writer *writer, struct slice name, bool gone)
{
    size_t common;
    size_t rest;

    if (writer->err)
        return;
    check(name.size <= INDEX_NAME_MAX);
    common = index_name_common(index_name_slice(&writer->name), name);
    rest = name.size - common;
    if (block_used(writer) + 2 * VARINT_MAX + rest > INDEX_BLOCK) {
        block_end(writer, 0);
        block_begin(writer);
        common = 0;
        rest = name.size;
    }
    buffer_add_varint(&writer->blocks, common);
    buffer_add_varint(&writer->blocks, rest << 1 | gone);
    buffer_add(&writer->blocks, name.data + common, rest);
    memcpy(writer->name.bytes + common, name.data + common, rest);
    writer->name.size = name.size;
}

int index_writer_end(struct index_writer *writer, struct index_run *out)
{
    if (!writer->err)
        block_end(writer, BLOCK_LAST);
    if (!writer->err && writer->folder->fd >= 0 && !writer->folder->no_sync &&
        fdatasync(writer->run.fd) != 0)
        writer->err = os_err(errno);
    buffer_done(&writer->blocks);
    if (!writer->err)
        *out = writer->run;
    else if (writer->run.fd >= 0)
        index_run_remove(writer->folder, &writer->run);
    return writer->err;
}

// ---------------------------------------------------------------- reading

struct entry {
    uint64_t common;
    struct slice rest;
    bool gone;
};

static struct entry entry_read(struct reader *reader)
{
    struct entry entry = {.common = reader_varint(reader)};
    uint64_t size = reader_varint(reader);

    entry.rest = reader_slice(reader, size >> 1);
    entry.gone = size & 1;
    return entry;
}

// The next name of the block.
static int name_read(struct index_cursor *cursor)
{
    struct index_name *last = &cursor->last;
    uint16_t start = (uint16_t)(cursor->behind.at - cursor->bytes);
    struct entry entry = entry_read(&cursor->behind);

    if (cursor->behind.failed || entry.common > last->size ||
        entry.common + entry.rest.size > INDEX_NAME_MAX) {
        cursor->count = 0;
        return ERR_DAMAGED;
    }
    if (entry.rest.size)
        memcpy(last->bytes + entry.common, entry.rest.data, entry.rest.size);
    last->size = entry.common + entry.rest.size;
    cursor->starts[cursor->count++] = start;
    cursor->gone = entry.gone;
    cursor->name = index_name_slice(last);
    return 0;
}

// Reads an entry again, and leaves the reader after it.
static struct entry entry_at(const struct index_cursor *cursor, uint32_t at, struct reader *reader)
{
    *reader = cursor->behind;
    reader->at = cursor->bytes + cursor->starts[at];
    return entry_read(reader);
}

// The previous name of the block. The bytes that it does not share with the current one come from
// its own entry, and from as many entries before as it takes.
static void name_read_back(struct index_cursor *cursor)
{
    struct reader reader;
    uint32_t at = --cursor->count;
    uint64_t shared = entry_at(cursor, at, &reader).common;
    struct entry entry = entry_at(cursor, at - 1, &reader);
    uint64_t end = entry.common + entry.rest.size;

    cursor->behind = reader;
    cursor->gone = entry.gone;
    cursor->last.size = end;
    cursor->name = index_name_slice(&cursor->last);
    while (end > shared) {
        entry = entry_at(cursor, --at, &reader);
        if (entry.common >= end)
            continue;
        memcpy(cursor->last.bytes + entry.common, entry.rest.data, end - entry.common);
        end = entry.common;
    }
}

// To the first name of a block; an empty run has none.
static int block_go(struct index_cursor *cursor, uint32_t block)
{
    int err = block_read(cursor->run, block, cursor->bytes, &cursor->behind);

    cursor->seed = cursor->run->seed;
    cursor->block = block;
    cursor->count = 0;
    cursor->last.size = 0;
    cursor->name = (struct slice){0};
    return err || reader_finished(&cursor->behind) ? err : name_read(cursor);
}

static int block_go_last(struct index_cursor *cursor, uint32_t block)
{
    int err = block_go(cursor, block);

    while (!err && !reader_finished(&cursor->behind))
        err = name_read(cursor);
    return err;
}

int index_cursor_next(struct index_cursor *cursor)
{
    if (!reader_finished(&cursor->behind))
        return name_read(cursor);
    if (cursor->block + 1 < cursor->run->blocks)
        return block_go(cursor, cursor->block + 1);
    cursor->name = (struct slice){0};
    return 0;
}

int index_cursor_previous(struct index_cursor *cursor)
{
    if (cursor->count > 1)
        name_read_back(cursor);
    else if (cursor->block > 0)
        return block_go_last(cursor, cursor->block - 1);
    else
        cursor->name = (struct slice){0};
    return 0;
}

// The current name is at most `after`. A following name that keeps the first byte in which they
// differ is less than `after` too, so this passes the short ones among them without comparing.
static void names_skip(struct index_cursor *cursor, struct slice after)
{
    enum { SHORT = 16 };
    size_t matched = index_name_common(cursor->name, after), size = cursor->last.size;
    const uint8_t *at = cursor->behind.at, *end = at + reader_left(&cursor->behind);
    uint32_t count = cursor->count;

    while (end - at > 2 + SHORT && at[0] < 0x80 && at[1] < 2 * SHORT && at[0] > matched &&
           at[0] <= size) {
        size_t common = at[0], rest = at[1] >> 1;

        cursor->gone = at[1] & 1;
        cursor->starts[count++] = (uint16_t)(at - cursor->bytes);
        memcpy(cursor->last.bytes + common, at + 2, SHORT);
        size = common + rest;
        at += 2 + rest;
    }
    cursor->count = count;
    cursor->behind.at = at;
    cursor->last.size = size;
    cursor->name = index_name_slice(&cursor->last);
}

// Moves within the loaded block to a name near `after`. True if the first name greater than `after`
// is the current one, or there is none in the run.
static bool block_seek(struct index_cursor *cursor, struct slice after)
{
    struct reader reader;

    if (cursor->block > 0 && slice_compare(entry_at(cursor, 0, &reader).rest, after) > 0)
        return false;
    cursor->name = index_name_slice(&cursor->last);
    while (cursor->count > 1 && slice_compare(cursor->name, after) > 0)
        name_read_back(cursor);
    if (slice_compare(cursor->name, after) > 0)
        return cursor->block == 0;
    while (slice_compare(cursor->name, after) <= 0) {
        names_skip(cursor, after);
        if (reader_finished(&cursor->behind))
            return cursor->block + 1 == cursor->run->blocks;
        if (name_read(cursor))
            return false;
    }
    return true;
}

static int probe_read(struct index_cursor *cursor, uint64_t probe, uint32_t block,
                      struct slice *out)
{
    struct index_probes *probes = &cursor->probes;
    bool has_place = probe < sizeof probes->names / sizeof *probes->names;
    int err;

    if (probes->seed != cursor->run->seed) {
        memset(probes, 0, offsetof(struct index_probes, bytes));
        probes->seed = cursor->run->seed;
    }
    if (has_place && probes->names[probe].size) {
        *out = slice_of(probes->bytes + probes->names[probe].at, probes->names[probe].size);
        return 0;
    }
    err = block_go(cursor, block);
    *out = cursor->name;
    if (!err && has_place && out->size && out->size <= sizeof probes->bytes - probes->used) {
        memcpy(probes->bytes + probes->used, out->data, out->size);
        probes->names[probe].at = (uint16_t)probes->used;
        probes->names[probe].size = (uint16_t)out->size;
        probes->used += (uint32_t)out->size;
    }
    return err;
}

// To the first name of the last block that does not begin after `after`.
static int block_find(struct index_cursor *cursor, struct slice after)
{
    uint32_t low = 0;
    uint32_t high = cursor->run->blocks;
    uint64_t probe = 0;
    int err = 0;

    while (high - low > 1 && after.size && !err) {
        uint32_t middle = low + (high - low) / 2;
        struct slice first;

        err = probe_read(cursor, probe, middle, &first);
        if (slice_compare(first, after) <= 0)
            low = middle;
        else
            high = middle;
        probe = 2 * probe + 1 + (low == middle);
    }
    return err ? err : block_go(cursor, low);
}

int index_cursor_seek(struct index_cursor *cursor, const struct index_run *run, struct slice after)
{
    bool is_loaded = after.size && cursor->count > 0 && cursor->seed == run->seed;
    int err = 0;

    cursor->run = run;
    if (!is_loaded || !block_seek(cursor, after))
        err = block_find(cursor, after);
    while (!err && cursor->name.size && slice_compare(cursor->name, after) <= 0) {
        names_skip(cursor, after);
        err = index_cursor_next(cursor);
    }
    return err;
}

int index_cursor_seek_back(struct index_cursor *cursor, const struct index_run *run,
                           struct slice before)
{
    int err;

    cursor->run = run;
    if (!before.size)
        return block_go_last(cursor, run->blocks - 1);
    err = index_cursor_seek(cursor, run, before);
    if (!err && !cursor->name.size) // past the end, with the run's last name still loaded
        cursor->name = index_name_slice(&cursor->last);
    while (!err && cursor->name.size && slice_compare(cursor->name, before) >= 0)
        err = index_cursor_previous(cursor);
    return err;
}
