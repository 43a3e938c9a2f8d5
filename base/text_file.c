// SPDX-License-Identifier: Apache-2.0
#include "base/text_file.h"

#include "base/err.h"
#include "base/foreign.h"
#include "base/text.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

enum { FIRST_READ = 64 << 10, BYTE_ORDER_MARK = 0xfeff };
enum encoding { BYTES, UTF16_LE, UTF16_BE };

// ---- decoding -----------------------------------------------------------------------------------

static bool starts_with(struct slice raw, const char *prefix, size_t size)
{
    return raw.size >= size && memcmp(raw.data, prefix, size) == 0;
}

// Without a byte order mark, UTF-16 is recognized by the zero half of its first character.
static enum encoding encoding_of(struct slice raw)
{
    if (raw.size < 2)
        return BYTES;
    if (starts_with(raw, "\xff\xfe", 2) || raw.data[1] == 0)
        return UTF16_LE;
    return starts_with(raw, "\xfe\xff", 2) || raw.data[0] == 0 ? UTF16_BE : BYTES;
}

static uint32_t unit_at(struct slice raw, size_t at)
{
    size_t high = encoding_of(raw) == UTF16_LE;

    return (uint32_t)raw.data[at + high] << 8 | raw.data[at + 1 - high];
}

// Almost any bytes are valid UTF-16, so a file without a mark must keep to Latin-1 characters.
static bool utf16_convert(struct slice raw, struct buffer *out)
{
    bool is_marked = unit_at(raw, 0) == BYTE_ORDER_MARK;

    for (size_t at = is_marked ? 2 : 0; at + 2 <= raw.size; at += 2) {
        uint32_t code = unit_at(raw, at), next = at + 4 <= raw.size ? unit_at(raw, at + 2) : 0;

        if (!code || (!is_marked && code > 0xff))
            return false;
        if ((code & 0xfc00) == 0xd800 && (next & 0xfc00) == 0xdc00) {
            code = 0x10000 + ((code & 0x3ff) << 10) + (next & 0x3ff);
            at += 2;
        } else if ((code & 0xf800) == 0xd800) {
            return false;
        }
        buffer_end_at(out, text_write_utf8(buffer_reserve(out, 4), code));
    }
    return raw.size % 2 == 0;
}

static bool bytes_copy(struct slice raw, struct buffer *out)
{
    if (starts_with(raw, "\xef\xbb\xbf", 3))
        raw = slice_of(raw.data + 3, raw.size - 3);
    buffer_add_slice(out, raw);
    return !raw.size || !memchr(raw.data, 0, raw.size);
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

    if (foreign && strstr(foreign->what, "UTF-16"))
        buffer_add_format(why, "this is truncated or malformed UTF-16: save it as UTF-8");
    else if (foreign && foreign->program)
        buffer_add_format(why, "%s: convert it with %s", foreign->what, foreign->program);
    else
        buffer_add_format(why, "this is not a text file: it contains a NUL byte");
}

int text_file_decode(struct slice raw, struct buffer *out, struct buffer *why)
{
    size_t start = out->size;

    (void)buffer_reserve(out, raw.size / 2 * 3 + 4); // growing later would leave a copy behind
    if (encoding_of(raw) == BYTES ? bytes_copy(raw, out) : utf16_convert(raw, out)) {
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
    if (encoding_of(raw) == BYTES)
        return raw.size && raw.data[raw.size - 1] == '\n';
    return raw.size % 2 == 0 && unit_at(raw, raw.size - 2) == '\n';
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
