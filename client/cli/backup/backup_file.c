// SPDX-License-Identifier: Apache-2.0
#include "client/cli/backup/backup_file.h"

#include "base/check.h"
#include "base/err.h"
#include "base/json.h"
#include "base/json_tree.h"
#include "base/text.h"
#include "client/cli/cli_output.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>
#include <xxhash.h>
#include <zstd.h>

enum {
    FORMAT_VERSION = 1,
    PIECE = 64 << 10,
    CHECKSUM_SIZE = 8,
    TAIL_SIZE = 4 + CHECKSUM_SIZE,
    LABEL_SIZE_MAX = 256 << 20,
    LINE_SIZE_MAX = 1 << 30
};

static const char corrupt[] = "the file is corrupt or truncated";

// ---- labels -------------------------------------------------------------------------------------

void backup_label_done(struct backup_label *label)
{
    buffer_done(&label->users);
    buffer_done(&label->cursor);
    *label = (struct backup_label){0};
}

static void base64_write(struct buffer *out, const char *name, const struct buffer *bytes)
{
    json_name(out, name);
    buffer_add_u8(out, '"');
    text_add_base64(out, buffer_slice(bytes));
    buffer_add_u8(out, '"');
}

static void label_encode(const struct backup_label *label, struct buffer *out)
{
    json_open(out, NULL, '{');
    json_number(out, "version", FORMAT_VERSION);
    json_number(out, "number", label->number);
    json_id(out, "id", label->id);
    json_id(out, "parent", label->parent);
    json_id(out, "cluster", label->cluster);
    json_id(out, "seed", label->seed);
    json_number(out, "records", label->records);
    json_number(out, "from_ms", label->from_ms);
    json_number(out, "until_ms", label->until_ms);
    json_bool(out, "atomic", label->is_atomic);
    base64_write(out, "users", &label->users);
    base64_write(out, "cursor", &label->cursor);
    json_close(out, '}');
}

static bool number_read(const struct json *object, const char *name, uint64_t *out)
{
    int64_t number;

    if (!json_to_integer(json_find(object, name), &number) || number < 0)
        return false;
    *out = (uint64_t)number;
    return true;
}

static const char *label_decode(const struct json *root, struct backup_label *out)
{
    uint64_t version;

    if (!number_read(root, "version", &version))
        return corrupt;
    if (version != FORMAT_VERSION)
        return "a later release wrote this file: upgrade quorate";
    out->is_atomic = json_is(json_find(root, "atomic"), JSON_TRUE);
    if (!number_read(root, "number", &out->number) ||
        !number_read(root, "records", &out->records) ||
        !number_read(root, "from_ms", &out->from_ms) ||
        !number_read(root, "until_ms", &out->until_ms) ||
        text_read_id(json_member_text(root, "id"), &out->id) ||
        text_read_id(json_member_text(root, "parent"), &out->parent) ||
        text_read_id(json_member_text(root, "cluster"), &out->cluster) ||
        text_read_id(json_member_text(root, "seed"), &out->seed) ||
        text_read_base64(json_member_text(root, "users"), &out->users) ||
        text_read_base64(json_member_text(root, "cursor"), &out->cursor))
        return corrupt;
    return NULL;
}

static const char *label_unpack(struct slice frame, struct backup_label *out)
{
    unsigned long long size = ZSTD_getFrameContentSize(frame.data, frame.size);
    const char *wrong = corrupt;
    struct arena arena = {0};
    struct json *root;
    uint8_t *text;

    if (size > LABEL_SIZE_MAX) // as are the values that mean an error
        return corrupt;
    text = arena_alloc(&arena, (size_t)size + 1);
    if (ZSTD_decompress(text, (size_t)size, frame.data, frame.size) == size &&
        json_read(&arena, slice_of(text, (size_t)size), &root) == 0)
        wrong = label_decode(root, out);
    arena_done(&arena);
    return wrong;
}

// Returns NULL, or what is wrong.
static const char *bytes_read(int file, void *out, size_t size, uint64_t at)
{
    ssize_t got = pread(file, out, size, (off_t)at);

    return got < 0 ? strerror(errno) : (size_t)got < size ? corrupt : NULL;
}

static const char *label_find(int file, struct backup_label *out)
{
    uint8_t tail[TAIL_SIZE], *frame;
    struct stat about;
    const char *wrong;
    uint32_t size;

    if (fstat(file, &about))
        return strerror(errno);
    out->size = (uint64_t)about.st_size;
    wrong =
        out->size < TAIL_SIZE ? corrupt : bytes_read(file, tail, TAIL_SIZE, out->size - TAIL_SIZE);
    if (wrong)
        return wrong;
    size = bytes_u32(tail);
    if (size == 0 || size > LABEL_SIZE_MAX || size > out->size - TAIL_SIZE)
        return corrupt;
    frame = memory_grow(NULL, size);
    wrong = bytes_read(file, frame, size, out->size - TAIL_SIZE - size);
    if (!wrong)
        wrong = label_unpack(slice_of(frame, size), out);
    free(frame);
    return wrong;
}

const char *backup_label_read(const char *path, struct backup_label *out)
{
    int file = open(path, O_RDONLY | O_CLOEXEC);
    const char *wrong = file < 0 ? strerror(errno) : NULL;

    backup_label_done(out);
    if (wrong)
        return wrong;
    wrong = label_find(file, out);
    (void)close(file);
    return wrong;
}

// ---- writing ------------------------------------------------------------------------------------

void backup_writer_start(struct backup_writer *writer, const char *temporary_path)
{
    *writer = (struct backup_writer){
        .path = temporary_path, .zstd = ZSTD_createCCtx(), .checksum = XXH3_createState()};
    check(writer->zstd && writer->checksum && XXH3_64bits_reset(writer->checksum) == XXH_OK);
    check(!ZSTD_isError(ZSTD_CCtx_setParameter(writer->zstd, ZSTD_c_checksumFlag, 1)));
    (void)unlink(temporary_path); // a killed process has left it
    writer->file = open(temporary_path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, S_IRUSR);
    writer->error = writer->file < 0 ? errno : 0;
}

static void bytes_write(struct backup_writer *writer, struct slice bytes)
{
    (void)XXH3_64bits_update(writer->checksum, bytes.data, bytes.size);
    writer->size += bytes.size;
    for (size_t done = 0; done < bytes.size && !writer->error;) {
        ssize_t some = write(writer->file, bytes.data + done, bytes.size - done);

        if (some < 0 && errno != EINTR)
            writer->error = errno;
        done += some > 0 ? (size_t)some : 0;
    }
}

static void lines_compress(struct backup_writer *writer, struct slice lines, ZSTD_EndDirective how)
{
    ZSTD_inBuffer in = {lines.data, lines.size, 0};
    uint8_t piece[PIECE];
    size_t left;

    do {
        ZSTD_outBuffer out = {piece, sizeof piece, 0};

        left = ZSTD_compressStream2(writer->zstd, &out, &in, how);
        check(!ZSTD_isError(left));
        bytes_write(writer, slice_of(piece, out.pos));
    } while (how == ZSTD_e_end ? left > 0 : in.pos < in.size);
}

void backup_writer_add(struct backup_writer *writer, struct slice lines)
{
    writer->bytes += lines.size;
    lines_compress(writer, lines, ZSTD_e_continue);
}

static void label_write(struct backup_writer *writer, const struct backup_label *label)
{
    struct buffer json = {0}, frame = {0};
    uint8_t checksum[CHECKSUM_SIZE];
    size_t room, size;

    label_encode(label, &json);
    room = ZSTD_compressBound(json.size);
    buffer_add_u32(&frame, ZSTD_MAGIC_SKIPPABLE_START);
    buffer_add_u32(&frame, 0);
    size = ZSTD_compress2(writer->zstd, buffer_reserve(&frame, room), room, json.data, json.size);
    check(!ZSTD_isError(size));
    frame.size += size;
    buffer_add_u32(&frame, (uint32_t)size);
    bytes_put_u32(frame.data + 4, (uint32_t)size + TAIL_SIZE);
    bytes_write(writer, buffer_slice(&frame));
    bytes_put_u64(checksum, XXH3_64bits_digest(writer->checksum));
    bytes_write(writer, slice_of(checksum, sizeof checksum));
    buffer_done(&json);
    buffer_done(&frame);
}

int backup_sync_parent(const char *path)
{
    char *copy = memory_text(path);
    int directory = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int error = directory < 0 || fsync(directory) ? errno : 0;

    if (directory >= 0)
        (void)close(directory);
    free(copy);
    return error;
}

int backup_writer_finish(struct backup_writer *writer, struct backup_label *label, const char *path)
{
    int error;

    lines_compress(writer, (struct slice){0}, ZSTD_e_end);
    label_write(writer, label);
    label->size = writer->size;
    error = writer->error;
    if (!error)
        error =
            fsync(writer->file) || rename(writer->path, path) ? errno : backup_sync_parent(path);
    backup_writer_done(writer);
    if (error)
        complain("cannot write %s: %s", path, strerror(error));
    return error ? err_exit(ERR_IO) : 0;
}

void backup_writer_done(struct backup_writer *writer)
{
    if (writer->path && writer->file >= 0) {
        (void)close(writer->file);
        (void)unlink(writer->path);
    }
    (void)ZSTD_freeCCtx(writer->zstd);
    (void)XXH3_freeState(writer->checksum);
    *writer = (struct backup_writer){0};
}

// ---- reading ------------------------------------------------------------------------------------

struct reading {
    int (*take)(void *data, struct slice line);
    void *data;
    ZSTD_DCtx *zstd;
    XXH3_state_t *checksum;
    struct buffer text; // an incomplete line
    const char *wrong;
    int code;
};

// The bytes before `from` contain no line feed.
static void lines_pass(struct reading *reading, size_t from)
{
    struct buffer *text = &reading->text;
    const uint8_t *end;
    size_t at = 0;

    while (!reading->code && (end = memchr(text->data + from, '\n', text->size - from))) {
        from = (size_t)(end - text->data) + 1;
        reading->code = reading->take(reading->data, slice_of(text->data + at, from - 1 - at));
        at = from;
    }
    if (at)
        buffer_drop(text, at);
    if (reading->code == BACKUP_LINE_BAD || text->size > LINE_SIZE_MAX)
        reading->wrong = corrupt;
}

static void piece_decompress(struct reading *reading, struct slice piece)
{
    ZSTD_inBuffer in = {piece.data, piece.size, 0};

    for (bool is_full = true; (in.pos < in.size || is_full) && !reading->wrong && !reading->code;) {
        ZSTD_outBuffer out = {buffer_reserve(&reading->text, PIECE), PIECE, 0};
        size_t from = reading->text.size;

        if (ZSTD_isError(ZSTD_decompressStream(reading->zstd, &out, &in))) {
            reading->wrong = corrupt;
            return;
        }
        is_full = out.pos == out.size;
        reading->text.size += out.pos;
        lines_pass(reading, from);
    }
}

static void pieces_read(struct reading *reading, int file, uint64_t size)
{
    uint8_t piece[PIECE];

    for (uint64_t at = 0; at < size && !reading->wrong && !reading->code; at += PIECE) {
        size_t some = size - at < PIECE ? (size_t)(size - at) : PIECE;

        reading->wrong = bytes_read(file, piece, some, at);
        if (reading->wrong)
            return;
        (void)XXH3_64bits_update(reading->checksum, piece, some);
        piece_decompress(reading, slice_of(piece, some));
    }
    if (reading->wrong || reading->code)
        return;
    reading->wrong = bytes_read(file, piece, CHECKSUM_SIZE, size);
    if (!reading->wrong &&
        (reading->text.size || bytes_u64(piece) != XXH3_64bits_digest(reading->checksum)))
        reading->wrong = corrupt;
}

int backup_file_read(const char *path, int (*take)(void *data, struct slice line), void *data)
{
    struct reading reading = {
        .take = take, .data = data, .zstd = ZSTD_createDCtx(), .checksum = XXH3_createState()};
    int file = open(path, O_RDONLY | O_CLOEXEC);
    struct stat about;

    if (file < 0 || fstat(file, &about)) {
        reading.wrong = strerror(errno);
    } else if (about.st_size < TAIL_SIZE) {
        reading.wrong = corrupt;
    } else {
        check(reading.zstd && reading.checksum && XXH3_64bits_reset(reading.checksum) == XXH_OK);
        pieces_read(&reading, file, (uint64_t)about.st_size - CHECKSUM_SIZE);
    }
    if (file >= 0)
        (void)close(file);
    (void)ZSTD_freeDCtx(reading.zstd);
    (void)XXH3_freeState(reading.checksum);
    buffer_done(&reading.text);
    if (!reading.wrong)
        return reading.code;
    complain("%s: %s", path, reading.wrong);
    return err_exit(ERR_DAMAGED);
}
