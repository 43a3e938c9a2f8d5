// SPDX-License-Identifier: Apache-2.0
// A large command is walked twice: while it arrives, to find its end, and again to take it apart.
// A connection that waits for the rest therefore keeps only two numbers.
#include "node/resp/resp.h"

#include "base/check.h"
#include "base/decimal.h"
#include "base/err.h"
#include "node/data/typed.h"

#include <stdio.h>
#include <stdlib.h>

static int refuse(struct resp_scan *scan, const char *why)
{
    snprintf(scan->why, sizeof scan->why, "ERR Protocol error: %s", why);
    return ERR_PROTOCOL;
}

static struct slice from(struct slice bytes, size_t at)
{
    return slice_of(bytes.data + at, bytes.size - at);
}

// ---- while it arrives ---------------------------------------------------------------------------

static int number_read_any(struct slice bytes, int64_t *out, size_t *out_size)
{
    const uint8_t *end = bytes.size ? memchr(bytes.data, '\r', bytes.size) : NULL;
    size_t size = end ? (size_t)(end - bytes.data) : 0;

    if (!end && bytes.size > RESP_LINE_MAX)
        return ERR_TOO_LARGE;
    if (!end || size + 2 > bytes.size)
        return ERR_AGAIN;
    if (size == 0 || !typed_integer(slice_of(bytes.data + 1, size - 1), out))
        return ERR_INVALID;
    *out_size = size + 2;
    return 0;
}

// The line that begins with a type and ends with \r\n. Like Redis it does not look at what comes
// behind the \r. Nearly all have a few digits, and no zero in front.
static inline int number_read(struct slice bytes, int64_t *out, size_t *out_size)
{
    enum { DIGITS_FEW = 9 };
    int64_t number = 0;
    size_t at = 1;

    for (; at <= DIGITS_FEW && at < bytes.size && (uint8_t)(bytes.data[at] - '0') <= 9; at++)
        number = number * 10 + (bytes.data[at] - '0');
    if (at == 1 || at + 2 > bytes.size || bytes.data[at] != '\r' || bytes.data[1] == '0')
        return number_read_any(bytes, out, out_size);
    *out = number;
    *out_size = at + 2;
    return 0;
}

static int scan_count(struct resp_scan *scan, struct slice bytes)
{
    int64_t count = 0;
    size_t size = 0;
    int err = number_read(bytes, &count, &size);

    if (err == ERR_TOO_LARGE)
        return refuse(scan, "too big mbulk count string");
    if (err == ERR_INVALID || count > RESP_ARGS_MAX)
        return refuse(scan, "invalid multibulk length");
    if (err)
        return err;
    scan->at = size;
    scan->is_large = count > RESP_SMALL_ARGS;
    scan->left = count > 0 ? (uint32_t)count : 0;
    return 0;
}

static int scan_line(struct resp_scan *scan, struct slice bytes)
{
    const uint8_t *end = memchr(bytes.data, '\n', bytes.size);

    if (!end)
        return bytes.size > RESP_LINE_MAX ? refuse(scan, "too big inline request") : ERR_AGAIN;
    scan->at = (size_t)(end - bytes.data) + 1;
    return 0;
}

static int scan_bulk(struct resp_scan *scan, struct slice bytes)
{
    struct slice rest = from(bytes, scan->at);
    char why[32];
    int64_t size = 0;
    size_t line = 0;
    int err;

    if (rest.size && rest.data[0] != '$') {
        snprintf(why, sizeof why, "expected '$', got '%c'", rest.data[0]);
        return refuse(scan, why);
    }
    err = number_read(rest, &size, &line);
    if (err == ERR_TOO_LARGE)
        return refuse(scan, "too big bulk count string");
    if (err == ERR_AGAIN)
        return err;
    if (err || size < 0)
        return refuse(scan, "invalid bulk length");
    if ((uint64_t)size > scan->bulk_max || scan->at + (size_t)size > scan->size_max)
        return refuse(scan, (uint64_t)size > scan->bulk_max
                                ? "invalid bulk length: an argument is larger than value-max"
                                : "invalid bulk length: the command exceeds value-max plus 16 MiB");
    scan->is_large |= size > RESP_SMALL_BULK;
    if (rest.size < line + (size_t)size + 2)
        return ERR_AGAIN;
    scan->at += line + (size_t)size + 2;
    scan->left--;
    return 0;
}

int resp_scan_more(struct resp_scan *scan, struct slice bytes, size_t *out_size)
{
    int err = 0;

    if (scan->at == 0) {
        scan->is_large = false;
        err = bytes.data[0] == '*' ? scan_count(scan, bytes) : scan_line(scan, bytes);
    }
    while (!err && scan->left)
        err = scan_bulk(scan, bytes);
    if (err)
        return err;
    *out_size = scan->at;
    scan->at = 0;
    return 0;
}

// ---- taken apart --------------------------------------------------------------------------------

void resp_args_done(struct resp_args *args)
{
    free(args->items);
    buffer_done(&args->text);
    *args = (struct resp_args){0};
}

static void args_reserve(struct resp_args *args, uint32_t count)
{
    if (count <= args->capacity)
        return;
    args->capacity = count < 16 ? 16 : count;
    args->items = memory_grow(args->items, args->capacity * sizeof *args->items);
}

static void args_of_array(struct slice command, struct resp_args *out)
{
    size_t at, line = 0;
    int64_t number = 0;

    check(number_read(command, &number, &at) == 0);
    out->count = number > 0 ? (uint32_t)number : 0;
    args_reserve(out, out->count);
    for (uint32_t i = 0; i < out->count; i++) {
        check(number_read(from(command, at), &number, &line) == 0);
        out->items[i] = slice_of(command.data + at + line, (size_t)number);
        at += line + (size_t)number + 2;
    }
}

static bool is_space(uint8_t byte)
{
    return byte == ' ' || (byte >= '\t' && byte <= '\r') || byte == 0;
}

static int digit_of(uint8_t byte)
{
    if (byte >= '0' && byte <= '9')
        return byte - '0';
    byte |= 0x20;
    return byte >= 'a' && byte <= 'f' ? byte - 'a' + 10 : -1;
}

// One byte between double quotes, behind a backslash. Returns how many bytes stood for it.
static size_t unescape(struct slice rest, struct buffer *text)
{
    static const char names[] = "nrtba", bytes[] = "\n\r\t\b\a";
    const char *name = memchr(names, rest.data[0], sizeof names - 1);

    if (rest.size > 2 && rest.data[0] == 'x' && digit_of(rest.data[1]) >= 0 &&
        digit_of(rest.data[2]) >= 0) {
        buffer_add_u8(text, (uint8_t)(digit_of(rest.data[1]) << 4 | digit_of(rest.data[2])));
        return 3;
    }
    buffer_add_u8(text, name ? (uint8_t)bytes[name - names] : rest.data[0]);
    return 1;
}

// Up to the closing quote, which is followed by a blank or nothing. 0: it is not there.
static size_t quoted(struct slice rest, struct buffer *text)
{
    uint8_t quote = rest.data[0];
    size_t at = 1;

    while (at < rest.size && rest.data[at] != quote) {
        bool escapes = rest.data[at] == '\\' && at + 1 < rest.size;

        if (escapes && quote == '"') {
            at += 1 + unescape(from(rest, at + 1), text);
        } else {
            at += escapes && rest.data[at + 1] == '\'';
            buffer_add_u8(text, rest.data[at++]);
        }
    }
    if (at == rest.size || (at + 1 < rest.size && !is_space(rest.data[at + 1])))
        return 0;
    return at + 1;
}

static size_t word(struct slice rest, struct buffer *text)
{
    size_t at = 0;

    while (at < rest.size && !is_space(rest.data[at])) {
        if (rest.data[at] == '"' || rest.data[at] == '\'') {
            size_t size = quoted(from(rest, at), text);

            return size ? at + size : 0;
        }
        buffer_add_u8(text, rest.data[at++]);
    }
    return at;
}

// No word is longer than what stood for it, so that the text stays where it is.
static int args_of_line(struct slice line, struct resp_args *out)
{
    size_t at = 0, size;

    buffer_reserve(&out->text, line.size + 1);
    while (true) {
        struct slice *item;
        size_t begin = out->text.size;

        while (at < line.size && is_space(line.data[at]))
            at++;
        if (at == line.size)
            return 0;
        size = word(from(line, at), &out->text);
        if (size == 0)
            return ERR_PROTOCOL;
        at += size;
        if (out->count == out->capacity)
            args_reserve(out, out->count * 2 + 1);
        item = &out->items[out->count++];
        *item = slice_of(out->text.data + begin, out->text.size - begin);
    }
}

int resp_args_read(struct resp_scan *scan, struct slice command, struct resp_args *out)
{
    out->count = 0;
    out->text.size = 0;
    if (command.data[0] == '*')
        args_of_array(command, out);
    else if (args_of_line(slice_of(command.data, command.size - 1), out))
        return refuse(scan, "unbalanced quotes in request");
    return 0;
}

// Reads a line such as "$12" of at most four digits, and moves past it. 0: it is anything else.
static inline size_t short_size_read(const uint8_t **at, const uint8_t *end, uint8_t type)
{
    const uint8_t *line = *at;
    size_t size = 0, i = 1;

    if (end - line < (ptrdiff_t)strlen("$9999\r\n") || line[0] != type || line[1] == '0')
        return 0;
    for (; i <= 4 && (uint8_t)(line[i] - '0') <= 9; i++)
        size = size * 10 + (size_t)(line[i] - '0');
    *at = line + i + 2;
    return line[i] == '\r' ? size : 0;
}

// Most commands are small and arrive whole, so one pass reads them. Returns 0 for any other.
static size_t small_command_read(const struct resp_scan *scan, struct slice bytes,
                                 struct resp_args *args)
{
    const uint8_t *at = bytes.data, *end = at + bytes.size;
    size_t count = scan->at ? 0 : short_size_read(&at, end, '*');

    if (count == 0 || count > RESP_SMALL_ARGS || count > args->capacity)
        return 0;
    for (size_t i = 0; i < count; i++) {
        size_t size = short_size_read(&at, end, '$');

        if (size == 0 || size > scan->bulk_max || size + 2 > (size_t)(end - at))
            return 0;
        args->items[i] = slice_of(at, size);
        at += size + 2;
    }
    args->count = (uint32_t)count;
    return (size_t)(at - bytes.data);
}

int resp_command_read(struct resp_scan *scan, struct slice bytes, struct resp_args *args,
                      size_t *out_size)
{
    size_t size = small_command_read(scan, bytes, args);
    int err;

    if (size && size <= scan->size_max) {
        scan->is_large = false;
        *out_size = size;
        return 0;
    }
    err = resp_scan_more(scan, bytes, out_size);
    return err ? err : resp_args_read(scan, slice_of(bytes.data, *out_size), args);
}

// ---- answers ------------------------------------------------------------------------------------

static void add_end(struct buffer *to)
{
    buffer_add(to, "\r\n", 2);
}

// A type, a number, the end of the line.
static void add_head(struct buffer *to, char type, int64_t number)
{
    char line[1 + DECIMAL_SIZE_MAX + 2];
    char *at = line + sizeof line;

    *--at = '\n';
    *--at = '\r';
    at = decimal_prepend(at, number);
    *--at = type;
    buffer_add(to, at, (size_t)(line + sizeof line - at));
}

void resp_simple(struct resp_out out, const char *text)
{
    buffer_add_u8(out.to, '+');
    buffer_add(out.to, text, strlen(text));
    add_end(out.to);
}

void resp_error(struct resp_out out, struct slice text)
{
    buffer_reserve(out.to, text.size + 3);
    buffer_add_u8(out.to, '-');
    buffer_add_slice(out.to, text);
    for (const char *line_end = "\r\n"; *line_end; line_end++) {
        uint8_t *end = out.to->data + out.to->size, *at = end - text.size;

        while ((at = memchr(at, *line_end, (size_t)(end - at))))
            *at = ' ';
    }
    add_end(out.to);
}

void resp_number(struct resp_out out, int64_t number)
{
    add_head(out.to, ':', number);
}

void resp_text(struct resp_out out, struct slice text)
{
    add_head(out.to, '$', (int64_t)text.size);
    buffer_add_slice(out.to, text);
    add_end(out.to);
}

void resp_word(struct resp_out out, const char *text)
{
    resp_text(out, slice_of_text(text));
}

void resp_decimal(struct resp_out out, int64_t number)
{
    char text[24];
    int size = snprintf(text, sizeof text, "%lld", (long long)number);

    resp_text(out, slice_of(text, (size_t)size));
}

void resp_null(struct resp_out out)
{
    if (out.is_3)
        buffer_add(out.to, "_\r\n", 3);
    else
        buffer_add(out.to, "$-1\r\n", 5);
}

void resp_null_array(struct resp_out out)
{
    if (out.is_3)
        buffer_add(out.to, "_\r\n", 3);
    else
        buffer_add(out.to, "*-1\r\n", 5);
}

void resp_array(struct resp_out out, size_t count)
{
    add_head(out.to, '*', (int64_t)count);
}

void resp_set(struct resp_out out, size_t count)
{
    add_head(out.to, out.is_3 ? '~' : '*', (int64_t)count);
}

void resp_map(struct resp_out out, size_t count)
{
    if (out.is_3)
        add_head(out.to, '%', (int64_t)count);
    else
        add_head(out.to, '*', (int64_t)count * 2);
}
