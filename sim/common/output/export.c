// SPDX-License-Identifier: Apache-2.0
// Every row, for programs.
#include "base/csv.h"
#include "base/json.h"
#include "base/json_tree.h"
#include "sim/common/output/output.h"
#include "sim/common/output/show.h"

enum { DIGITS = 9 }; // significant, of a number

// ---- CSV ----------------------------------------------------------------------------------------

static void csv_text(struct buffer *out, const char *text)
{
    struct buffer clean = {0};

    show_utf8(&clean, text);
    csv_add_field(out, buffer_slice(&clean));
    buffer_done(&clean);
}

static void csv_number(struct buffer *out, double value)
{
    buffer_add_u8(out, ',');
    if (value == value)
        number_write(out, value, DIGITS);
}

static bool is_late(unsigned label)
{
    return label >= LABEL_LATE_FIRST && label <= LABEL_EXTRA_LAST;
}

static void csv_labels(struct buffer *out, const struct row *row)
{
    for (unsigned label = 0; label < LABELS; label++) {
        if (is_late(label))
            continue;
        csv_text(out, row->labels[label]);
        buffer_add_u8(out, ',');
    }
}

// Ends a line with the extra labels. `row` is NULL for the header.
static void csv_line_end(struct buffer *out, const struct row *row, const struct run_result *result)
{
    for (unsigned label = LABEL_EXTRA_FIRST; label <= LABEL_EXTRA_LAST; label++) {
        if (result->count && *result->rows->labels[label])
            buffer_add_format(out, ",%s", row ? row->labels[label] : label_about[label].key);
    }
    buffer_add_u8(out, '\n');
}

static void csv_row_end(struct buffer *out, const struct row *row, const struct run_result *result)
{
    buffer_add_u8(out, ',');
    if (result->options)
        csv_text(out, result->options);
    csv_line_end(out, row, result);
}

static void csv_row(struct buffer *out, const struct row *row, const struct run_result *result)
{
    csv_labels(out, row);
    csv_text(out, row->unit);
    csv_number(out, row->value.mean);
    csv_number(out, row->value.p5);
    csv_number(out, row->value.p50);
    csv_number(out, row->value.p95);
    buffer_add_format(out, ",%u,%llu,", row->repetitions, (unsigned long long)result->seed);
    csv_text(out, row->note);
    for (unsigned label = LABEL_LATE_FIRST; label <= LABEL_LATE_LAST; label++) {
        buffer_add_u8(out, ',');
        csv_text(out, row->labels[label]);
    }
    csv_number(out, row->value.error);
    csv_row_end(out, row, result);
}

static void csv_heads(struct buffer *out)
{
    for (unsigned label = 0; label < LABELS; label++) {
        if (!is_late(label))
            buffer_add_format(out, "%s,", label_about[label].key);
    }
}

void output_each(const struct run_result *result, struct buffer *out)
{
    csv_heads(out);
    for (unsigned label = LABEL_LATE_FIRST; label <= LABEL_LATE_LAST; label++)
        buffer_add_format(out, "%s,", label_about[label].key);
    buffer_add_format(out, "unit,repetition,value,options");
    csv_line_end(out, NULL, result);
    for (size_t i = 0; i < result->count; i++) {
        const struct row *row = &result->rows[i];

        for (uint32_t number = 0; row->each && number < row->repetitions; number++) {
            csv_labels(out, row);
            for (unsigned label = LABEL_LATE_FIRST; label <= LABEL_LATE_LAST; label++) {
                csv_text(out, row->labels[label]);
                buffer_add_u8(out, ',');
            }
            csv_text(out, row->unit);
            buffer_add_format(out, ",%u", number + 1);
            csv_number(out, row->each[number]);
            csv_row_end(out, row, result);
        }
    }
}

void output_csv(const struct run_result *result, struct buffer *out)
{
    csv_heads(out);
    buffer_add_format(out, "unit,mean,p5,p50,p95,repetitions,seed,note");
    for (unsigned label = LABEL_LATE_FIRST; label <= LABEL_LATE_LAST; label++)
        buffer_add_format(out, ",%s", label_about[label].key);
    buffer_add_format(out, ",error,options");
    csv_line_end(out, NULL, result);
    for (size_t i = 0; i < result->count; i++)
        csv_row(out, &result->rows[i], result);
}

// ---- JSON ---------------------------------------------------------------------------------------

static bool is_json_number(const char *text)
{
    struct arena arena = {0};
    struct json *value;
    bool is_number = json_read(&arena, slice_of_text(text), &value) == 0 &&
                     value->type == JSON_NUMBER && slice_is(value->text, text);

    arena_done(&arena);
    return is_number;
}

static void json_row(struct buffer *out, const struct row *row, const struct run_result *result)
{
    json_open_line(out);
    for (unsigned label = 0; label < LABELS; label++) {
        const char *text = row->labels[label];

        if (label_about[label].number && is_json_number(text)) {
            json_name(out, label_about[label].key);
            buffer_add_format(out, "%s", text);
        } else if (*text) {
            show_json_text(out, label_about[label].key, text);
        }
    }
    show_json_text(out, "unit", row->unit);
    show_json_number(out, "mean", row->value.mean);
    show_json_number(out, "p5", row->value.p5);
    show_json_number(out, "p50", row->value.p50);
    show_json_number(out, "p95", row->value.p95);
    show_json_number(out, "error", row->value.error);
    json_number(out, "repetitions", row->repetitions);
    json_number(out, "seed", result->seed);
    show_json_text(out, "note", row->note);
    if (result->options)
        show_json_text(out, "options", result->options);
    json_close(out, '}');
}

void output_json(const struct run_result *result, struct buffer *out)
{
    show_json_begin(out, result->command, result->seed, "rows");
    for (size_t i = 0; i < result->count; i++)
        json_row(out, &result->rows[i], result);
    buffer_add_format(out, "%s]}\n", result->count ? "\n" : "");
}
