// SPDX-License-Identifier: Apache-2.0
#include "base/text_file.h"

#include "base/err.h"
#include "base/foreign.h"

#include <errno.h>
#include <fcntl.h>
#include <iconv.h>
#include <unistd.h>

enum { FIRST_READ = 64 << 10 };

// ---- decoding -----------------------------------------------------------------------------------

static bool is_utf16(struct slice raw)
{
    return foreign_mark(raw)->size == 2;
}

// Appends what follows the byte order mark. `out` has room for it.
static bool text_add(struct slice raw, struct buffer *out)
{
    const struct mark *mark = foreign_mark(raw);
    size_t left = raw.size - mark->size, room = out->capacity - out->size;
    char *from = left ? (char *)raw.data + mark->size : NULL, *to = (char *)out->data + out->size;
    iconv_t converter;

    if (!is_utf16(raw)) {
        buffer_add(out, from, left);
        return mark->size != 4;
    }
    converter = iconv_open("UTF-8", mark->encoding);
    if ((intptr_t)converter == -1)
        return false;
    (void)iconv(converter, &from, &left, &to, &room);
    (void)iconv_close(converter);
    buffer_end_at(out, (uint8_t *)to);
    return left == 0;
}

static void line_ends_convert(struct buffer *text, size_t start)
{
    uint8_t *to = text->data + start, previous = 0;

    for (size_t at = start; at < text->size; at++) {
        uint8_t byte = text->data[at];

        if (byte != '\n' || previous != '\r')
            *to++ = byte == '\r' ? '\n' : byte;
        previous = byte;
    }
    *to = 0;
    buffer_end_at(text, to);
}

static void cause_add(struct slice raw, struct buffer *why)
{
    const struct foreign *foreign = foreign_find(raw);

    if (is_utf16(raw))
        buffer_add_format(why, "this is truncated or malformed UTF-16: save it as UTF-8");
    else if (foreign && foreign->program)
        buffer_add_format(why, "%s: convert it with %s", foreign->what, foreign->program);
    else
        buffer_add_format(why, "this is not a text file: it contains a NUL byte; save it as UTF-8");
}

int text_file_decode(struct slice raw, struct buffer *out, struct buffer *why)
{
    size_t start = out->size;

    (void)buffer_reserve(out, raw.size / 2 * 3 + 4); // growing later would leave a copy behind
    if (text_add(raw, out) && !memchr(out->data + start, 0, out->size - start)) {
        line_ends_convert(out, start);
        return 0;
    }
    explicit_bzero(out->data + start, out->size - start);
    out->size = start;
    cause_add(raw, why);
    return ERR_INVALID;
}

// ---- reading ------------------------------------------------------------------------------------

static ssize_t read_some(int file, size_t size_max, struct buffer *raw)
{
    ssize_t size = TEMP_FAILURE_RETRY(read(file, buffer_reserve(raw, size_max), size_max));

    raw->size += size > 0 ? (size_t)size : 0;
    return size;
}

static bool ends_line(struct slice raw)
{
    const char *feed = strcmp(foreign_mark(raw)->encoding, "UTF-16BE") == 0 ? "\0\n" : "\n";

    if (!is_utf16(raw))
        return raw.size && raw.data[raw.size - 1] == '\n';
    return raw.size % 2 == 0 && memcmp(raw.data + raw.size - 2, feed, 2) == 0;
}

int text_file_first_line(int file, size_t size_max, struct buffer *raw)
{
    ssize_t size = 1;

    (void)buffer_reserve(raw, size_max);
    while (size > 0 && raw->size < size_max && !ends_line(buffer_slice(raw)))
        size = read_some(file, 1, raw);
    return size < 0 ? errno : 0;
}

static int read_whole(int file, size_t size_max, struct buffer *raw)
{
    ssize_t size = 1;

    while (size > 0 && raw->size <= size_max)
        size = read_some(file, raw->capacity > raw->size ? raw->capacity - raw->size : FIRST_READ,
                         raw);
    if (size < 0)
        return errno;
    return raw->size > size_max ? EFBIG : 0;
}

int text_file_read(const char *path, size_t size_max, struct buffer *out, struct buffer *why)
{
    struct buffer raw = {0};
    int file = path ? open(path, O_RDONLY | O_CLOEXEC) : STDIN_FILENO;
    int error = file < 0 ? errno : read_whole(file, size_max, &raw);
    int err = error ? ERR_IO : text_file_decode(buffer_slice(&raw), out, why);

    if (error)
        buffer_add_format(why, "%s", strerror(error));
    if (path && file >= 0)
        (void)close(file);
    if (raw.size)
        explicit_bzero(raw.data, raw.size);
    buffer_done(&raw);
    errno = error;
    return err;
}
