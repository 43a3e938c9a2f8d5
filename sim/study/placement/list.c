// SPDX-License-Identifier: Apache-2.0
#include "sim/study/placement/list.h"

#include "sim/common/number/number.h"
#include "sim/common/number/summary.h"
#include "sim/common/output/row.h"

// The symbol, and an example for error messages.
const char *const in_us[] = {"us", "microseconds, or with a unit as in 2ms"};
const char *const in_ms[] = {"ms", "milliseconds, or with a unit as in 2s"};
const char *const in_seconds[] = {"s", "seconds, or with a unit as in 2m"};
const char *const in_shares[] = {"%", "a fraction, or a percentage as in 5%"};

bool number_read(struct slice text, double *out)
{
    static const char letters[] = "kMG";
    static const double multiples[] = {1e3, 1e6, 1e9};
    const char *letter;
    double value;

    if (!decimal_read(&text, &value))
        return false;
    if (text.size > 0) {
        letter = text.data[0] ? strchr(letters, text.data[0]) : NULL;
        if (text.size > 1 || !letter)
            return false;
        value *= multiples[letter - letters];
    }
    *out = value;
    return true;
}

// 0 if the text is no unit of time.
static double unit_us(struct slice text)
{
    static const struct {
        const char *symbol;
        double us;
    } units[] = {{"us", 1}, {"ms", 1e3}, {"s", 1e6}, {"m", 60e6}, {"h", 3600e6}, {"d", 86400e6}};

    for (size_t i = 0; i < sizeof units / sizeof *units; i++) {
        if (slice_is(text, units[i].symbol))
            return units[i].us;
    }
    return 0;
}

bool quantity_read(struct slice text, const char *const *unit, double *out)
{
    enum { DIGITS = 15 }; // rounds off the error of the conversion, so that 1.1s is 1100 ms
    struct buffer digits = {0};
    double value;
    bool is_valid;

    if (number_read(text, out))
        return true;
    if (!unit || !decimal_read(&text, &value) ||
        !(unit == in_shares ? slice_is(text, "%") : unit_us(text) > 0))
        return false;
    number_write(&digits,
                 unit == in_shares ? value / 100
                                   : value * unit_us(text) / unit_us(slice_of_text(*unit)),
                 DIGITS);
    is_valid = number_read(buffer_slice(&digits), out);
    buffer_done(&digits);
    return is_valid;
}

bool list_part(struct slice *rest, struct slice *part)
{
    const uint8_t *comma = rest->size ? memchr(rest->data, ',', rest->size) : NULL;

    *part = *rest;
    *rest = (struct slice){0};
    if (comma) {
        *rest = slice_of(comma + 1, part->size - (size_t)(comma + 1 - part->data));
        part->size = (size_t)(comma - part->data);
    }
    return part->data != NULL;
}

static bool quantities_read(struct slice text, const char *const *unit, struct list *out)
{
    struct list list = {0};
    struct slice part;

    while (list_part(&text, &part)) {
        if (list.count == LIST_MAX || !quantity_read(part, unit, &list.values[list.count++]))
            return false;
    }
    *out = list;
    return true;
}

bool list_read(struct slice text, struct list *out)
{
    return quantities_read(text, NULL, out);
}

bool list_within(const struct list *list, double min, double max, bool whole)
{
    for (size_t i = 0; i < list->count; i++) {
        double value = list->values[i];

        if (value < min || value > max || (whole && value != (double)(uint64_t)value))
            return false;
    }
    return true;
}

void list_unique(struct list *list)
{
    size_t kept = 0;

    for (size_t i = 0; i < list->count; i++) {
        size_t at = 0;

        while (at < kept && list->values[at] != list->values[i])
            at += 1;
        if (at == kept)
            list->values[kept++] = list->values[i];
    }
    list->count = kept;
}

// ---- options ------------------------------------------------------------------------------------

static int unit_explain(const struct option_row *row, struct buffer *why)
{
    return row->words ? option_refuse(why, " (%s)", row->words[1]) : ERR_INVALID;
}

static int read_list(const struct option_row *row, const char *text, bool whole, struct list *out,
                     struct buffer *why)
{
    if (!quantities_read(slice_of_text(text), row->words, out) ||
        !list_within(out, row->min, row->max, whole)) {
        buffer_add_format(why, "give %snumbers from %.12g to %.12g, separated by commas",
                          whole ? "whole " : "", row->min, row->max);
        return unit_explain(row, why);
    }
    list_unique(out);
    return 0;
}

static int read_one(const struct option_row *row, const char *text, bool whole, double *out,
                    struct buffer *why)
{
    struct list list = {.count = 1};

    if (!quantity_read(slice_of_text(text), row->words, &list.values[0]) ||
        !list_within(&list, row->min, row->max, whole)) {
        buffer_add_format(why, "give a %snumber from %.12g to %.12g", whole ? "whole " : "",
                          row->min, row->max);
        return unit_explain(row, why);
    }
    *out = list.values[0];
    return 0;
}

int take_whole(const struct option_row *row, void *at, const char *text, struct buffer *why)
{
    double value;
    int err = read_one(row, text, true, &value, why);

    return err ? err : option_put(row, at, (uint64_t)value);
}

int take_decimal(const struct option_row *row, void *at, const char *text, struct buffer *why)
{
    return read_one(row, text, false, at, why);
}

int take_or_none(const struct option_row *row, void *at, const char *text, struct buffer *why)
{
    if (strcmp(text, "none") != 0)
        return take_decimal(row, at, text, why);
    *(double *)at = NUMBER_INFINITY;
    return 0;
}

int take_wholes(const struct option_row *row, void *at, const char *text, struct buffer *why)
{
    return read_list(row, text, true, at, why);
}

int take_decimals(const struct option_row *row, void *at, const char *text, struct buffer *why)
{
    return read_list(row, text, false, at, why);
}

int take_some(const struct option_row *row, void *at, const char *text, struct buffer *why)
{
    size_t room = (row->size - offsetof(struct list, values)) / sizeof(double);
    struct list list;

    if (read_list(row, text, false, &list, why))
        return ERR_INVALID;
    if (list.count > room)
        return option_refuse(why, "give at most %zu", room);
    memcpy(at, &list, offsetof(struct list, values) + list.count * sizeof list.values[0]);
    return 0;
}

int take_ascending(const struct option_row *row, void *at, const char *text, struct buffer *why)
{
    int err = take_some(row, at, text, why);

    if (!err)
        numbers_sort((double *)((char *)at + offsetof(struct list, values)), *(size_t *)at);
    return err;
}
