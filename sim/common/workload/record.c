// SPDX-License-Identifier: Apache-2.0
#include "sim/common/workload/record.h"

#include "base/err.h"
#include "base/text.h"
#include "sim/common/number/number.h"

#define SECONDS_MAX 1e14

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

// Days from the first of January 1970: years begin in March, so that the day of a leap year is the
// last of one.
static double days_of(double year, double month, double day)
{
    int64_t years = (int64_t)year - (month <= 2);
    int64_t months = ((int64_t)month + 9) % 12;
    int64_t leaps = years / 4 - years / 100 + years / 400;

    return (double)(years * 365 + leaps + (months * 153 + 2) / 5 + (int64_t)day - 719469);
}

// "2024-02-29T12:30:00.5", with a blank for the T, with a Z or +01:00 behind, which is passed over.
// A date without a time means midnight.
static bool date_of(struct slice text, double *out)
{
    static const uint8_t starts[] = {0, 5, 8, 11, 14};
    static const uint8_t sizes[] = {4, 2, 2, 2, 2};
    double parts[5] = {0}, seconds = 0;
    bool has_time = text.size >= 19 && text.data[13] == ':';

    if ((!has_time && text.size != 10) || text.data[4] != '-' || text.data[7] != '-')
        return false;
    for (unsigned i = 0; i < (has_time ? 5U : 3U); i++) {
        if (!number_of(slice_of(text.data + starts[i], sizes[i]), &parts[i]) || parts[i] < 0)
            return false;
    }
    if (has_time && !decimal_read(&(struct slice){text.data + 17, text.size - 17}, &seconds))
        return false;
    *out = ((days_of(parts[0], parts[1], parts[2]) * 24 + parts[3]) * 60 + parts[4]) * 60 + seconds;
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

// Beyond the limit it is in another unit than seconds.
static bool time_of(struct slice text, double *out)
{
    return (number_of(text, out) || date_of(field_trimmed(text), out)) && *out > -SECONDS_MAX &&
           *out < SECONDS_MAX;
}

bool column_takes(enum column column, struct slice text)
{
    double ignored;

    switch (column) {
    case COLUMN_TIME:
        return time_of(text, &ignored);
    case COLUMN_TIME_MS:
    case COLUMN_TIME_US:
    case COLUMN_COUNT:
        return number_of(text, &ignored);
    case COLUMN_SIZE:
        text = field_trimmed(text);
        return text.size == 0 || slice_is(text, "-") || number_of(text, &ignored);
    case COLUMN_OPERATION:
        return is_word(text, reads) || is_word(text, writes);
    case COLUMN_OTHER:
    case COLUMN_KEY:
        break;
    }
    return true;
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

static uint64_t whole_of(double value, double most)
{
    return value > 0 ? (uint64_t)(value < most ? value : most) : 0;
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
        return time_of(text, &out->time);
    case COLUMN_TIME_MS:
    case COLUMN_TIME_US:
        if (!number_of(text, &number))
            return false;
        out->time = number / (layout->columns[index] == COLUMN_TIME_MS ? 1e3 : 1e6);
        return out->time > -SECONDS_MAX && out->time < SECONDS_MAX;
    case COLUMN_SIZE:
        if (!number_of(text, &number) && !column_takes(COLUMN_SIZE, text))
            return false;
        out->size = (uint32_t)whole_of(number, UINT32_MAX);
        return true;
    case COLUMN_OPERATION:
        out->write = is_word(text, writes);
        return out->write || is_word(text, reads);
    case COLUMN_COUNT:
        if (!number_of(text, &number))
            return false;
        out->count = whole_of(number, 1e15);
        if (memchr(text.data, '.', text.size) &&
            (number > (double)out->count || memmem(text.data, text.size, ".000", 4)))
            out->doubtful_count = field_trimmed(text);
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
    for (unsigned i = 0; i < layout->count; i++) {
        if (!column_take(layout, fields, i, out))
            return refuse(layout, i, fields->list[i], why);
    }
    return 0;
}
