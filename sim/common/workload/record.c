// SPDX-License-Identifier: Apache-2.0
#include "sim/common/workload/record.h"

#include "base/date.h"
#include "base/err.h"
#include "base/option.h"
#include "base/text.h"
#include "sim/common/number/number.h"

#include <stdio.h>

#define SECONDS_MAX 1e11 // the year 5138; as milliseconds, the year 1973

// ---- splitting ----------------------------------------------------------------------------------

void fields_done(struct fields *fields)
{
    csv_fields_done(&fields->quoted);
    buffer_done(&fields->key);
}

static void field_add(struct fields *fields, struct slice field)
{
    if (fields->count < LAYOUT_COLUMNS_MAX)
        fields->list[fields->count] = field;
    fields->count += 1;
}

// Takes the next field off a valid line of CSV, and returns whether it is quoted.
static bool field_skip(struct slice *line, char separator)
{
    bool is_quoted, is_inside = false;
    size_t at = 0;

    while (at < line->size && line->data[at] == ' ')
        at += 1;
    is_quoted = at < line->size && line->data[at] == '"';
    for (; at < line->size && (is_inside || line->data[at] != (uint8_t)separator); at++)
        is_inside ^= is_quoted && line->data[at] == '"';
    at += at < line->size;
    *line = slice_of(line->data + at, line->size - at);
    return is_quoted;
}

void fields_split(struct fields *fields, struct slice line, char separator)
{
    const uint8_t *end;

    fields->count = 0;
    fields->in_line = false;
    if (separator != ' ' && line.size && memchr(line.data, '"', line.size) &&
        csv_split(line, separator, &fields->quoted) == 0) {
        for (uint32_t i = 0; i < csv_count(&fields->quoted); i++) {
            struct slice field = csv_field(&fields->quoted, i);

            field_add(fields, field_skip(&line, separator) ? field : field_trimmed(field));
        }
        return;
    }
    fields->in_line = true;
    while (line.size && (end = memchr(line.data, separator, line.size)) != NULL) {
        size_t size = (size_t)(end - line.data);

        field_add(fields, field_trimmed(slice_of(line.data, size)));
        line = slice_of(end + 1, line.size - size - 1);
    }
    field_add(fields, field_trimmed(line));
}

void fields_join(struct fields *fields, const struct layout *layout)
{
    unsigned more = fields->count - layout->whole;
    unsigned key = 0;
    const uint8_t *end;

    if (!layout->whole || fields->count <= layout->whole || fields->count > LAYOUT_COLUMNS_MAX ||
        !fields->in_line)
        return;
    while (layout->columns[key] != COLUMN_KEY)
        key += 1;
    end = fields->list[key + more].data + fields->list[key + more].size;
    fields->list[key].size = (size_t)(end - fields->list[key].data);
    for (unsigned i = key + 1; i < layout->whole; i++)
        fields->list[i] = fields->list[i + more];
    fields->count = layout->whole;
}

// ---- what stands in a column --------------------------------------------------------------------

struct slice field_trimmed(struct slice text)
{
    while (text.size && (text.data[0] == ' ' || text.data[0] == '\t'))
        text = slice_of(text.data + 1, text.size - 1);
    while (text.size && (text.data[text.size - 1] == ' ' || text.data[text.size - 1] == '\t'))
        text.size -= 1;
    return text;
}

static int lower(int letter)
{
    return letter >= 'A' && letter <= 'Z' ? letter + ('a' - 'A') : letter;
}

bool field_is_name(struct slice field, struct slice name)
{
    size_t at = 0;

    field = field_trimmed(field);
    name = field_trimmed(name);
    if (field.size != name.size)
        return false;
    while (at < field.size && lower(field.data[at]) == lower(name.data[at]))
        at += 1;
    return at == field.size;
}

static bool number_of(struct slice text, double *out)
{
    text = field_trimmed(text);
    return decimal_read(&text, out) && text.size == 0;
}

bool field_is_number(struct slice text)
{
    return number_of(text, &(double){0});
}

// In 5.000, the point may separate thousands.
static bool whole_of(struct slice text, double max, double *out)
{
    text = field_trimmed(text);
    return number_of(text, out) && *out >= 0 && *out <= max && *out == (double)(uint64_t)*out &&
           !(text.size > 4 && memcmp(text.data + text.size - 4, ".000", 4) == 0);
}

static bool date_of(struct slice text, struct record *out)
{
    struct date date;
    char copy[64];

    text = field_trimmed(text);
    if (!text.size || text.size >= sizeof copy || memchr(text.data, 0, text.size))
        return false;
    (void)snprintf(copy, sizeof copy, "%.*s", (int)text.size, (const char *)text.data);
    if (!date_read(copy, &date))
        return false;
    out->time = (double)date.seconds + date.fraction;
    out->time_form = date.has_zone ? TIME_ZONED : TIME_LOCAL;
    return true;
}

// Operations by the names of Memcached, Redis, HTTP, S3 and SCSI's codes in hex (SBC-4: READ and
// WRITE of 6, 10, 12 and 16 bytes), and those of WikiBench, where "-" is a page that is read.
static const char *const reads[] = {"get",  "gets",      "read", "r",  "-",  "head", "mget",
                                    "hget", "get_lease", "08",   "28", "a8", "88",   NULL};
static const char *const writes[] = {
    "set",    "write", "w",    "put",  "add",  "replace", "cas",    "append", "prepend", "delete",
    "del",    "incr",  "decr", "save", "post", "update",  "patch",  "insert", "mset",    "hset",
    "remove", "0a",    "2a",   "aa",   "8a",   "touch",   "getset", NULL};

static bool is_word(struct slice text, const char *const *words)
{
    for (; *words; words++) {
        if (field_is_name(text, slice_of_text(*words)))
            return true;
    }
    return false;
}

// Beyond the limit, the column has another unit.
static bool time_of(enum column column, struct slice text, struct record *out)
{
    if (!number_of(text, &out->time))
        return column == COLUMN_TIME && date_of(text, out);
    out->time *= column == COLUMN_TIME_DAYS ? 86400 : 1;
    out->time /= column == COLUMN_TIME_MS ? 1e3 : column == COLUMN_TIME_US ? 1e6 : 1;
    return out->time > -SECONDS_MAX && out->time < SECONDS_MAX;
}

static bool is_unknown_size(struct slice text)
{
    text = field_trimmed(text);
    return text.size == 0 || slice_is(text, "-") || slice_is(text, "-1");
}

bool column_takes(enum column column, struct slice text)
{
    double ignored;

    text = field_trimmed(text);
    if (column == COLUMN_OTHER || column == COLUMN_KEY)
        return true;
    if (column == COLUMN_OPERATION)
        return is_word(text, reads) || is_word(text, writes);
    return (column == COLUMN_SIZE && is_unknown_size(text)) || decimal_read(&text, &ignored);
}

// ---- a line -------------------------------------------------------------------------------------

static int refuse(const struct layout *layout, unsigned index, struct slice text,
                  struct buffer *why)
{
    static const char *const wants[] = {
#define X(name, word, what) [name] = what,
        COLUMN_MAP(X)
#undef X
    };

    buffer_add_format(why, "column %u should be ", index + 1);
    buffer_add_format(why, "%s, but is ", wants[layout->columns[index]]);
    text_add_shown(why, text);
    return ERR_INVALID;
}

// A key in several columns is all of them, as they stand.
static void key_take(const struct layout *layout, struct fields *fields, struct slice text,
                     struct record *out)
{
    if (out->key.size == 0) {
        out->key = text;
        return;
    }
    if (out->key.data != fields->key.data) {
        buffer_reset(&fields->key, 1 << 16);
        buffer_add_slice(&fields->key, out->key);
    }
    buffer_add_u8(&fields->key, (uint8_t)layout->separator);
    buffer_add_slice(&fields->key, text);
    out->key = buffer_slice(&fields->key);
}

static bool column_take(const struct layout *layout, struct fields *fields, unsigned index,
                        struct record *out)
{
    struct slice text = fields->list[index];
    double number = 0;

    switch (layout->columns[index]) {
    case COLUMN_OTHER:
        return true;
    case COLUMN_KEY:
        key_take(layout, fields, text, out);
        return true;
    case COLUMN_TIME:
    case COLUMN_TIME_S:
    case COLUMN_TIME_MS:
    case COLUMN_TIME_US:
    case COLUMN_TIME_DAYS:
        return time_of(layout->columns[index], text, out);
    case COLUMN_SIZE:
        if (!is_unknown_size(text) && !whole_of(text, 1e15, &number))
            return false;
        out->size = number < UINT32_MAX ? (uint32_t)number : UINT32_MAX;
        return true;
    case COLUMN_OPERATION:
        out->write = is_word(text, writes);
        return out->write || is_word(text, reads);
    case COLUMN_COUNT:
        if (!whole_of(text, 1e15, &number))
            return false;
        out->count = (uint64_t)number;
        return true;
    }
    return false;
}

int record_read(const struct layout *layout, struct slice line, struct fields *fields,
                struct record *out, struct buffer *why)
{
    *out = (struct record){.key = line, .count = 1};
    if (!layout->separator)
        return 0;
    out->key.size = 0;
    fields_split(fields, line, layout->separator);
    fields_join(fields, layout);
    if (fields->count < layout->count) {
        buffer_add_format(why, "the line has %u columns, but %u are required", fields->count,
                          layout->count);
        return ERR_INVALID;
    }
    for (unsigned i = layout->width; i && i < fields->count && i < LAYOUT_COLUMNS_MAX; i++) {
        if (fields->list[i].size)
            return option_refuse(why,
                                 "the line has more than the %u columns of other lines: quote a "
                                 "field that contains the separator, or list the columns by "
                                 "position and end with ,- to ignore the rest",
                                 layout->width);
    }
    for (unsigned i = 0; i < layout->count; i++) {
        if (!column_take(layout, fields, i, out))
            return refuse(layout, i, fields->list[i], why);
    }
    return 0;
}
