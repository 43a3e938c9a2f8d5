// SPDX-License-Identifier: Apache-2.0
#include "base/lines.h"

#include "base/check.h"
#include "base/err.h"
#include "base/foreign.h"
#include "base/text_file.h"
#include "base/unpack.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum { CHUNK = 256 << 10, HEAD_SIZE = 64 }; // the head identifies the kind of a file

int lines_open(const char *path, size_t line_max, struct lines *out, struct buffer *why)
{
    bool is_standard = strcmp(path, "-") == 0;
    int file = is_standard ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC);
    struct stat about;

    if (file < 0 || fstat(file, &about) || S_ISDIR(about.st_mode)) {
        buffer_add_format(why, "%s: cannot be read: %s", path, strerror(file < 0 ? errno : EISDIR));
        lines_close(&(struct lines){.file = file});
        return ERR_IO;
    }
    *out = (struct lines){.name = is_standard ? LINES_STANDARD_INPUT : path,
                          .file_size = S_ISREG(about.st_mode) ? (uint64_t)about.st_size : 0,
                          .file = file,
                          .line_max = line_max};
    return 0;
}

void lines_close(struct lines *lines)
{
    if (lines->file > STDIN_FILENO && !lines->is_preview)
        (void)close(lines->file);
    buffer_done(&lines->bytes);
    buffer_done(&lines->packed);
    unpack_free(lines->unpack);
}

// ---- bytes: these functions return 1, 0 at the end of the file, or an error ---------------------

static int fail(struct lines *lines, int err, const char *problem)
{
    (void)snprintf(lines->problem, sizeof lines->problem, "%s", problem);
    return err;
}

static int chunk_read(struct lines *lines, struct buffer *out)
{
    void *to = buffer_reserve(out, CHUNK);
    off_t at = lines->is_preview ? lseek(lines->file, 0, SEEK_CUR) + (off_t)lines->bytes_read : 0;
    ssize_t size = TEMP_FAILURE_RETRY(lines->is_preview ? pread(lines->file, to, CHUNK, at)
                                                        : read(lines->file, to, CHUNK));

    if (size < 0)
        return fail(lines, ERR_IO, strerror(errno));
    out->size += (size_t)size;
    lines->bytes_read += (uint64_t)size;
    return size > 0;
}

static int chunk_decompress(struct lines *lines)
{
    size_t before = lines->bytes.size;
    int got = 1;

    while (got > 0) {
        if (unpack_some(lines->unpack, &lines->unread, &lines->bytes))
            return fail(lines, ERR_INVALID, "the compressed file is corrupt");
        if (lines->bytes.size > before)
            return 1;
        if (lines->unread.size > 0)
            continue;
        lines->packed.size = 0;
        got = chunk_read(lines, &lines->packed);
        lines->unread = buffer_slice(&lines->packed);
    }
    if (got == 0 && !unpack_whole(lines->unpack))
        return fail(lines, ERR_INVALID, "the compressed file is truncated");
    return got;
}

static int fill(struct lines *lines)
{
    bool detects = lines->bytes_read == 0 && !lines->is_plain;
    int got;

    buffer_drop(&lines->bytes, lines->at);
    lines->at = 0;
    do
        got = lines->unpack ? chunk_decompress(lines) : chunk_read(lines, &lines->bytes);
    while (detects && got > 0 && lines->bytes.size < HEAD_SIZE);
    if (detects && got >= 0 && (lines->unpack = unpack_new(lines_head(lines)))) {
        lines->packed = lines->bytes;
        lines->unread = buffer_slice(&lines->packed);
        lines->bytes = (struct buffer){0};
        lines->file_size = 0;
        got = chunk_decompress(lines);
    }
    lines->has_ended = got <= 0;
    return got;
}

bool lines_preview(struct lines *lines, struct lines *out)
{
    enum { SIZE_MAX_OF_PIPE = 4 << 20, PAUSE_MS = 500 };
    struct pollfd pipe = {.fd = lines->file, .events = POLLIN};
    int got = 1;

    *out = *lines;
    out->is_preview = true;
    if (lines->file_size)
        return true;
    while (got > 0 && lines->bytes.size < SIZE_MAX_OF_PIPE &&
           poll(&pipe, 1, lines->bytes.size ? PAUSE_MS : -1) > 0)
        got = chunk_read(lines, &lines->bytes);
    lines->has_ended = got == 0; // after an error, the next read repeats it
    out->has_ended = true;
    buffer_add_slice(&out->bytes, buffer_slice(&lines->bytes));
    while (got && out->bytes.size && out->bytes.data[out->bytes.size - 1] != '\n')
        out->bytes.size--;
    return got == 0;
}

// ---- lines --------------------------------------------------------------------------------------

// Sets *out to the buffered part of the next line, and returns whether its end is buffered too.
static bool line_find(struct lines *lines, struct slice *out)
{
    const uint8_t *end;

    *out = (struct slice){0};
    if (lines->at == lines->bytes.size)
        return false;
    if (lines->number == 0 && lines->at == 0 && foreign_mark(lines_head(lines))->size == 3)
        lines->at = 3;
    *out = slice_of(lines->bytes.data + lines->at, lines->bytes.size - lines->at);
    if (lines->separator)
        end =
            csv_line_ends(&lines->scan, *out, lines->separator) ? out->data + lines->scan.at : NULL;
    else
        end = memchr(out->data + lines->searched, '\n', out->size - lines->searched);
    lines->searched = end || out->size < HEAD_SIZE ? 0 : out->size; // a byte order mark moves `at`
    if (end)
        out->size = (size_t)(end - out->data);
    return end != NULL;
}

int lines_read(struct lines *lines, bool may_wait, struct slice *out)
{
    bool ends;
    int got = 0;

    while (!(ends = line_find(lines, out)) && !lines->has_ended &&
           out->size <= lines->line_max + 1) {
        if (!may_wait && poll(&(struct pollfd){.fd = lines->file, .events = POLLIN}, 1, 0) <= 0)
            return ERR_AGAIN;
        got = fill(lines);
    }
    if (got >= 0 && !ends && out->size == 0)
        return 0;
    lines->number += 1 + lines->inner_feeds;
    if (got < 0)
        return got;
    lines->lacks_feed = !ends;
    lines->last = lines->at;
    lines->at += out->size + ends;
    lines->scan = (struct csv_scan){0};
    lines->searched = 0;
    lines->inner_feeds = 0;
    for (size_t i = 0; lines->separator && i < out->size; i++)
        lines->inner_feeds += out->data[i] == '\n';
    out->size -= out->size > 0 && out->data[out->size - 1] == '\r';
    if (out->size <= lines->line_max)
        return 1;
    (void)snprintf(lines->problem, sizeof lines->problem, "line %llu is longer than %zu bytes",
                   (unsigned long long)lines->number, lines->line_max);
    return ERR_TOO_LARGE;
}

void lines_reread_as_csv(struct lines *lines, char separator)
{
    check(lines->number > 0 && !lines->separator);
    lines->at = lines->last;
    lines->number--;
    lines->separator = separator;
}

static int explain(const struct lines *lines, int got, struct buffer *why)
{
    const struct foreign *foreign =
        got && lines->number <= 1 ? foreign_find(lines_head(lines)) : NULL;

    if (foreign || got < 0)
        buffer_add_format(why, "%s: %s", lines->name, foreign ? foreign->what : lines->problem);
    if (foreign && foreign->program)
        buffer_add_format(why, "; convert it to text with %s", foreign->program);
    return foreign ? ERR_INVALID : got;
}

int lines_next(struct lines *lines, struct slice *out, struct buffer *why)
{
    return explain(lines, lines_read(lines, true, out), why);
}

int lines_next_ready(struct lines *lines, struct slice *out, struct buffer *why)
{
    int got = lines_read(lines, false, out);

    return got == ERR_AGAIN ? got : explain(lines, got, why);
}

int lines_take(struct lines *lines, size_t size, struct slice *out, struct buffer *why)
{
    int got = 0;

    while (lines->bytes.size - lines->at < size && !lines->has_ended)
        got = fill(lines);
    if (got < 0 || lines->at == lines->bytes.size)
        return explain(lines, got, why);
    if (lines->bytes.size - lines->at < size) {
        (void)snprintf(lines->problem, sizeof lines->problem,
                       "the file ends in the middle of a %zu-byte record", size);
        return explain(lines, ERR_INVALID, why);
    }
    *out = slice_of(lines->bytes.data + lines->at, size);
    lines->at += size;
    lines->number += 1;
    return explain(lines, 1, why);
}

int lines_read_all(const char *path, size_t size_max, struct buffer *out, struct buffer *why)
{
    struct buffer cause = {0};
    struct lines lines;
    int err = lines_open(path, 0, &lines, why);

    if (err)
        return err;
    while ((err = fill(&lines)) > 0 && lines.bytes.size <= size_max)
        continue;
    if (err > 0)
        err = fail(&lines, ERR_IO, strerror(EFBIG));
    buffer_add_format(&cause, "%s: cannot be read: %s", lines.name, lines.problem);
    if (!err)
        err = text_file_decode(lines_head(&lines), out, &cause);
    if (err)
        buffer_add_slice(why, buffer_slice(&cause));
    buffer_done(&cause);
    lines_close(&lines);
    return err;
}
