// SPDX-License-Identifier: Apache-2.0
#include "sim/common/workload/traces.h"

#include "base/bytes.h"
#include "base/check.h"
#include "base/lines.h"
#include "base/option.h"
#include "node/data/key.h"

#include <stdio.h>
#include <stdlib.h>

enum { LINE_MAX_BYTES = 64 * 1024 }; // with all columns

struct reading {
    const struct traces_setup *setup;
    struct lines lines;
    struct fields fields;
    struct traces *traces;
    struct trace *trace; // the last of them
    double began;        // where its stretch of time begins, in seconds
    enum time_form time_form;
};

// ---- stretches of time --------------------------------------------------------------------------

static void open_next(struct reading *reading, double began)
{
    struct traces *traces = reading->traces;

    traces->list =
        (struct trace **)memory_grow(traces->list, (traces->count + 1) * sizeof *traces->list);
    reading->trace = traces->list[traces->count++] = trace_new(&traces->layout);
    reading->trace->from = reading->trace->until = began;
    reading->began = began;
}

// Finds the trace of a request. Logs are not quite in order: what is late by less than a stretch
// counts for the one that is on.
static int turn_to(struct reading *reading, double time, struct buffer *why)
{
    double every = reading->setup->every_s;
    double past = time - reading->began;

    if (!reading->trace)
        open_next(reading, time);
    else if (every > 0 && past >= every) {
        if (reading->traces->count == TRACES_MAX)
            return option_refuse(why, "more than %d time windows: use a longer --every",
                                 TRACES_MAX);
        open_next(reading, reading->began + every * (double)(uint64_t)(past / every));
    } else if (every > 0 && past < -every)
        return option_refuse(why, "the timestamp is earlier than preceding lines by more than "
                                  "--every: sort the file by time");
    if (every == 0 && time < reading->trace->from)
        reading->trace->from = time;
    if (time > reading->trace->until)
        reading->trace->until = time;
    return 0;
}

// ---- lines --------------------------------------------------------------------------------------

static int count_record(struct reading *reading, const struct record *record, struct buffer *why)
{
    int err = turn_to(reading, record->time, why);

    return err ? err : trace_add(reading->trace, record, why);
}

static int take_line(struct reading *reading, struct slice line, struct buffer *why)
{
    struct record record;

    if (record_read(&reading->traces->layout, line, &reading->fields, &record, why))
        return ERR_INVALID;
    if (record.key.size == 0 || record.key.size > KEY_SIZE_MAX) {
        reading->traces->passed_over += 1;
        return 0;
    }
    if (reading->trace && record.time_form != reading->time_form)
        return option_refuse(why, "the time has another form than in earlier lines: write all as "
                                  "numbers, as dates with a zone, or as dates without one");
    if (reading->trace && record.count > 1 && record.count == reading->trace->lines &&
        (field_is_name(record.key, slice_of_text("total")) ||
         field_is_name(record.key, slice_of_text("sum"))))
        return option_refuse(why, "this line is the total of those above it: remove it");
    reading->time_form = record.time_form;
    if (record.count == 0)
        return 0;
    return count_record(reading, &record, why);
}

static int refuse_line(const struct reading *reading, uint64_t number, struct buffer *what,
                       struct buffer *why)
{
    buffer_add_format(why, "%s: line %llu: %.*s", reading->lines.name, (unsigned long long)number,
                      (int)what->size, (const char *)what->data);
    buffer_done(what);
    return ERR_INVALID;
}

// A spreadsheet saves an empty row as its separators.
static bool is_empty_row(struct slice line)
{
    static const char filler[] = ",;|\t \"";

    for (size_t i = 0; i < line.size; i++) {
        if (!memchr(filler, line.data[i], sizeof filler - 1))
            return false;
    }
    return true;
}

// The same; a refusal names file and line.
static int take(struct reading *reading, struct slice line, uint64_t number, struct buffer *why)
{
    struct buffer what = {0};

    if (reading->traces->layout.separator ? is_empty_row(line) : field_trimmed(line).size == 0)
        return 0;
    if (!reading->traces->layout.separator && line.size > KEY_SIZE_MAX)
        return option_refuse(why, "%s: line %llu is longer than %d bytes", reading->lines.name,
                             (unsigned long long)number, KEY_SIZE_MAX);
    return take_line(reading, line, &what) ? refuse_line(reading, number, &what, why) : 0;
}

// The first lines, copied; how many were read, or an error.
struct head {
    struct buffer bytes;
    size_t ends[LAYOUT_HEAD];
    uint64_t numbers[LAYOUT_HEAD];
    struct slice lines[LAYOUT_HEAD];
    struct sample sample;
};

static int head_read(struct lines *lines, struct head *head, struct buffer *why)
{
    struct slice line;
    size_t begin = 0;
    int got = 1;

    while (head->sample.count < LAYOUT_HEAD && (got = lines_next(lines, &line, why)) > 0) {
        if (field_trimmed(line).size == 0)
            continue;
        buffer_add_slice(&head->bytes, line);
        head->numbers[head->sample.count] = lines->number;
        head->ends[head->sample.count++] = head->bytes.size;
    }
    for (unsigned i = 0; i < head->sample.count; i++) {
        head->lines[i] = slice_of(head->bytes.data + begin, head->ends[i] - begin);
        begin = head->ends[i];
    }
    head->sample.lines = head->lines;
    return got;
}

// Why these lines are not text with one request per line, or NULL. A tenth of compressed or random
// bytes are control characters, and records of numbers have more.
static const char *not_text(const struct sample *sample)
{
    size_t bytes = 0, controls = 0, returns = 0;

    for (const struct slice *line = sample->lines; line < sample->lines + sample->count; line++) {
        bytes += line->size;
        for (size_t i = 0; i < line->size; i++) {
            controls += line->data[i] < ' ' && line->data[i] != '\t' && line->data[i] != '\r';
            returns += i > 0 && line->data[i - 1] == '\r' && line->data[i] != '\r';
        }
    }
    if (controls > 1 && controls > bytes / 32)
        return "this is binary data: convert it to text with one request per line, or name its "
               "format with --layout";
    if (returns > 0 && returns >= sample->count)
        return "the lines end with a bare carriage return: convert them with tr '\\r' '\\n'";
    return NULL;
}

// A file that is not text often has a first line that is too long, and that is not the cause.
static int head_take(struct reading *reading, struct head *head, struct buffer *why)
{
    const char *layout = reading->setup->layout, *cause = NULL;
    size_t before = why->size;
    int got = head_read(&reading->lines, head, why);
    struct slice buffered = lines_head(&reading->lines);

    if (got == ERR_TOO_LARGE && head->sample.count == 0)
        cause = not_text(&(struct sample){&buffered, 1});
    else if ((got >= 0 || got == ERR_TOO_LARGE) && !(layout && strcmp(layout, "lines") == 0))
        cause = not_text(&head->sample);
    if (!cause)
        return got;
    why->size = before;
    return option_refuse(why, "%s: %s", reading->lines.name, cause);
}

static int find_layout(struct reading *reading, const struct head *head, struct buffer *why)
{
    const struct traces_setup *setup = reading->setup;
    struct layout *layout = &reading->traces->layout;
    struct buffer what = {0};
    struct slice lines[LAYOUT_HEAD];
    struct sample filled = {lines, 0};
    bool has_times = false;
    int err;

    for (unsigned i = 0; i < head->sample.count; i++) {
        if (!is_empty_row(head->lines[i]))
            lines[filled.count++] = head->lines[i];
    }
    err = layout_find(setup->columns, setup->layout, &filled, layout, &what);
    for (enum column column = COLUMN_TIME; column <= COLUMN_TIME_DAYS; column++)
        has_times |= layout_has(layout, column);
    if (!err && setup->every_s > 0 && !has_times)
        err = option_refuse(
            &what, "--every needs timestamps: name the time column, as in --columns time,key");
    if (err)
        buffer_add_format(why, "%s: %.*s", reading->lines.name, (int)what.size,
                          (const char *)what.data);
    buffer_done(&what);
    return err;
}

// ---- files --------------------------------------------------------------------------------------

static bool is_binary(const struct traces_setup *setup)
{
    if (setup->layout)
        return strcmp(setup->layout, LAYOUT_BINARY) == 0;
    return !setup->columns &&
           memmem(setup->path, strlen(setup->path), LAYOUT_BINARY, strlen(LAYOUT_BINARY));
}

// Keys are numbers there, and get their digits for a name: as in traces of text.
static int read_binary(struct reading *reading, struct buffer *why)
{
    struct slice bytes;
    int got;

    layout_binary(&reading->traces->layout);
    while ((got = lines_take(&reading->lines, 24, &bytes, why)) > 0) {
        struct buffer what = {0};
        char name[24];
        int size =
            snprintf(name, sizeof name, "%llu", (unsigned long long)bytes_u64(bytes.data + 4));
        struct record record = {.key = slice_of(name, (size_t)size),
                                .time = bytes_u32(bytes.data),
                                .count = 1,
                                .size = bytes_u32(bytes.data + 12)};

        if (count_record(reading, &record, &what))
            return refuse_line(reading, reading->lines.number, &what, why);
    }
    return got;
}

// Spreadsheets write the years 2000 to 2049 as these day numbers, and exports as 20240229.
static int unit_check(const struct reading *reading, struct buffer *why)
{
    const struct traces *traces = reading->traces;
    double from = traces->list[0]->from, until = reading->trace->until;

    if (traces->layout.name || !layout_has(&traces->layout, COLUMN_TIME) || reading->time_form ||
        !((from >= 36526 && until < 54789) || (from >= 20000101 && until <= 20491231)))
        return 0;
    return option_refuse(why,
                         "%s: the time %.10g may be seconds or a date: in --columns, write time-s "
                         "for seconds or time-days for a spreadsheet's day numbers, or write "
                         "dates as 2024-02-29",
                         reading->lines.name, from);
}

static int read_text(struct reading *reading, struct buffer *why)
{
    struct lines *lines = &reading->lines;
    const struct layout *layout = &reading->traces->layout;
    struct head head = {0};
    struct slice line;
    int got = head_take(reading, &head, why);
    int err = got < 0 ? got : find_layout(reading, &head, why);
    unsigned to_skip = layout->preamble + layout->header;

    for (unsigned i = 0; i < head.sample.count && !err; i++) {
        if (to_skip > 0)
            to_skip -= !is_empty_row(head.lines[i]);
        else
            err = take(reading, head.lines[i], head.numbers[i], why);
    }
    buffer_done(&head.bytes);
    while (!err && got > 0 && (got = lines_next(lines, &line, why)) > 0)
        err = take(reading, line, lines->number, why);
    if (err || got)
        return err ? err : got;
    return reading->trace ? unit_check(reading, why) : 0;
}

int traces_read(const struct traces_setup *setup, struct traces *out, struct buffer *why)
{
    struct traces traces = {0};
    struct reading reading = {.setup = setup, .traces = &traces};
    int err = lines_open(setup->path, LINE_MAX_BYTES, &reading.lines, why);

    if (err)
        return err;
    err = is_binary(setup) ? read_binary(&reading, why) : read_text(&reading, why);
    if (!err && !reading.trace)
        err = option_refuse(why, "%s: no keys found; a trace must have one key per line",
                            reading.lines.name);
    lines_close(&reading.lines);
    fields_done(&reading.fields);
    if (err) {
        traces_done(&traces);
        return err == ERR_TOO_LARGE ? ERR_INVALID : err;
    }
    for (uint32_t i = 0; i < traces.count; i++)
        trace_settle(traces.list[i]);
    *out = traces;
    return 0;
}

void traces_done(struct traces *traces)
{
    for (uint32_t i = 0; i < traces->count; i++)
        trace_free(traces->list[i]);
    free(traces->list);
    *traces = (struct traces){0};
}

int trace_read(const char *path, struct trace **out, struct buffer *why)
{
    struct traces traces;
    int err = traces_read(&(struct traces_setup){.path = path}, &traces, why);

    if (err)
        return err;
    *out = traces.list[0];
    free(traces.list);
    return 0;
}
