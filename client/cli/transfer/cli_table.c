// SPDX-License-Identifier: Apache-2.0
// Tables: which columns are the key and the value, and whether the first line names them.
//
// A line is skipped as a heading or a title only on evidence: an option says so, the columns have
// the usual names, or the keys below the line are numbers. Otherwise the file is refused, because
// a wrong guess would drop a record.
#include "base/err.h"
#include "base/text.h"
#include "client/cli/transfer/cli_source.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

enum { TITLES_MAX = 20, SAMPLE_ROWS = 100, COLUMN_NONE = -1 };

static struct slice trimmed(struct slice field)
{
    while (field.size > 0 && field.data[0] == ' ')
        field = slice_of(field.data + 1, field.size - 1);
    while (field.size > 0 && field.data[field.size - 1] == ' ')
        field.size--;
    return field;
}

// How many columns there are, but for empty ones at the end; those of a record may be empty.
static uint32_t width(const struct source *source)
{
    uint32_t count = csv_count(&source->fields);

    while (load_options.header != HEADER_NO && count > 0 &&
           trimmed(csv_field(&source->fields, count - 1)).size == 0)
        count--;
    return count;
}

static bool is_name(struct slice field, const char *name)
{
    field = trimmed(field);
    return field.size == strlen(name) &&
           strncasecmp((const char *)field.data, name, field.size) == 0;
}

// The column of this name, and COLUMN_NONE when there is none.
static int column_named(const struct source *source, const char *name)
{
    for (uint32_t i = 0; i < csv_count(&source->fields); i++) {
        if (is_name(csv_field(&source->fields, i), name))
            return (int)i;
    }
    return COLUMN_NONE;
}

// "2" and "position=2" are the second column.
static int column_numbered(const struct source *source, const char *text)
{
    uint64_t number;

    if (text_read_u64(text + (strncmp(text, "position=", 9) ? 0 : 9), 1, csv_count(&source->fields),
                      &number))
        return COLUMN_NONE;
    return (int)number - 1;
}

// Names are no numbers and not empty.
static bool are_names(const struct source *source)
{
    for (uint32_t i = 0; i < width(source); i++) {
        struct slice field = trimmed(csv_field(&source->fields, i));

        if (field.size == 0 || (field.data[0] >= '0' && field.data[0] <= '9') ||
            field.data[0] == '-' || field.data[0] == '+')
            return false;
    }
    return true;
}

static bool is_among(struct slice field, const char *const *names)
{
    while (*names && !is_name(field, *names))
        names++;
    return *names != NULL;
}

static bool is_usual_key(struct slice field)
{
    static const char *const keys[] = {"key", "id", "name", NULL};

    return is_among(field, keys);
}

bool table_are_usual_names(struct slice key, struct slice value)
{
    static const char *const values[] = {"value", "val", "data", NULL};

    return is_usual_key(key) && is_among(value, values);
}

// A number, date or time: it begins with a digit and has no letters. With several dots it may
// be an address or a version, and those share a column with names such as "localhost".
static bool is_numeric(struct slice field)
{
    size_t dots = 0;

    field = trimmed(field);
    for (size_t i = 0; i < field.size; i++) {
        if (!field.data[i] || !strchr(i ? "0123456789.,:/- " : "0123456789", field.data[i]))
            return false;
        dots += field.data[i] == '.';
    }
    return field.size > 0 && dots < 2;
}

char table_separator(struct slice line)
{
    char separator = csv_separator(line);

    return separator || !memchr(line.data, '|', line.size) ? separator : '|';
}

static enum source_step bad(struct source *source, const char *why)
{
    (void)snprintf(source->why, sizeof source->why, "%s", why);
    return SOURCE_BAD;
}

// ---- a first record that may be none ------------------------------------------------------------

enum {
    KEY_HAS_SPACE = 1,
    KEY_IS_TEXT = 2,
    KEY_LACKS_DIGIT = 4,
    VALUE_IS_EMPTY = 8,
    VALUE_IS_TEXT = 16,
    LIKE_HEADING = 32 // regardless of the other records
};

static unsigned traits_of(struct slice key, struct slice value)
{
    bool has_digit = false;

    for (size_t i = 0; i < key.size; i++)
        has_digit |= key.data[i] >= '0' && key.data[i] <= '9';
    return (memchr(key.data, ' ', key.size) ? KEY_HAS_SPACE : 0U) |
           (is_numeric(key) ? 0U : KEY_IS_TEXT) | (has_digit ? 0U : KEY_LACKS_DIGIT) |
           (value.size ? 0U : VALUE_IS_EMPTY) |
           (value.size && memchr("0123456789+-{[", value.data[0], 14) ? 0U : VALUE_IS_TEXT);
}

// Two words, or two names such as Column1 and Column2.
static bool is_like_heading(struct slice key, struct slice value)
{
    unsigned traits = traits_of(key, value);

    return traits & VALUE_IS_TEXT &&
           (traits & KEY_LACKS_DIGIT || (key.size > 1 && key.size == value.size &&
                                         memcmp(key.data, value.data, key.size - 1) == 0));
}

static enum source_step title_decide(struct source *source, enum source_step otherwise)
{
    source->may_have_title = false;
    if (!source->title_traits ||
        (source->sampled < 2 && !(source->is_cut && source->title_traits & LIKE_HEADING)))
        return otherwise;
    (void)snprintf(
        source->why, sizeof source->why, "%s",
        load_options.header
            ? "the line below the heading may be a second one: give its names to --key and "
              "--value, or use --key 1 --value 2 to load it"
            : "the first line may be a title or a heading: use --header yes to skip it, or "
              "--header no to load every line");
    return SOURCE_WRONG;
}

// The first record is doubtful if it has a trait that all others lack. The second one counts only
// if there is no third, because it may be the heading below a title.
enum source_step table_title_note(struct source *source)
{
    struct slice key, value;

    if (!source->may_have_title)
        return SOURCE_RECORD;
    key = slice_of_bytes(record_key(&source->record).key);
    value = slice_of_bytes(record_value(&source->record, 0));
    if (++source->sampled == 1 && load_options.header) // the record below the heading
        source->first_traits = is_like_heading(key, value) ? traits_of(key, value) : 0;
    else if (source->sampled == 1)
        source->first_traits =
            traits_of(key, value) | (is_like_heading(key, value) ? LIKE_HEADING : 0U);
    else if (source->sampled <= TITLES_MAX && table_are_usual_names(key, value))
        source->first_traits |= LIKE_HEADING;
    else if (source->sampled > 2)
        source->first_traits &= ~traits_of(key, value);
    source->title_traits =
        source->first_traits & ~(source->sampled == 2 ? traits_of(key, value) : 0U);
    return source->sampled == SAMPLE_ROWS ? title_decide(source, SOURCE_RECORD) : SOURCE_RECORD;
}

// ---- choosing -----------------------------------------------------------------------------------

static enum source_step columns_unchosen(struct source *source)
{
    uint32_t count = width(source);
    struct buffer names = {0};

    for (uint32_t i = 0; i < count && i < 8; i++) {
        buffer_add_format(&names, i ? ", " : "");
        text_add_shown(&names, trimmed(csv_field(&source->fields, i)));
    }
    (void)snprintf(
        source->why, sizeof source->why,
        "found %u column%s (%.*s%s): choose the two to load, by name or number: --key 1 --value 2",
        count, count == 1 ? "" : "s", (int)names.size, (const char *)names.data,
        count > 8 ? ", ..." : "");
    buffer_done(&names);
    return SOURCE_WRONG;
}

// What was not chosen: a column called "key" or "value", or the other one of two.
static int column_usual(const struct source *source, const char *name, int other, int place)
{
    int named = column_named(source, name);

    if (named != COLUMN_NONE && named != other)
        return named;
    if (width(source) != 2)
        return COLUMN_NONE;
    return other == COLUMN_NONE ? place : 1 - other;
}

// By number, else by name: then this line is the heading.
static int column_chosen(const struct source *source, const char *text, bool *is_heading)
{
    int column = text ? column_numbered(source, text) : COLUMN_NONE;

    if (!text || column != COLUMN_NONE)
        return column;
    column = column_named(source, text);
    *is_heading |= column != COLUMN_NONE;
    return column;
}

// Whether the heading has another column that `text` names than the chosen one.
static bool is_ambiguous(struct source *source, const char *text, uint32_t chosen)
{
    for (uint32_t i = 0; text && i < csv_count(&source->fields); i++) {
        if (i == chosen || !is_name(csv_field(&source->fields, i), text))
            continue;
        (void)snprintf(source->why, sizeof source->why,
                       "%s may mean column %u or column %u, which has that name: write position=%u "
                       "or position=%u",
                       text, chosen + 1, i + 1, chosen + 1, i + 1);
        return true;
    }
    return false;
}

static enum source_step heading_unclear(struct source *source, uint64_t line)
{
    (void)snprintf(source->why, sizeof source->why,
                   "line %" PRIu64 " may be a heading or a record: use --header yes to skip it%s, "
                   "or --header no to load every line",
                   line, source->titles ? " and all lines above it" : "");
    return SOURCE_WRONG;
}

static enum source_step titles_unclear(struct source *source)
{
    (void)snprintf(source->why, sizeof source->why,
                   "line %" PRIu64 " may be a heading or a record: give its names to --key and "
                   "--value if it is the heading, use --header yes --key 1 --value 2 if the "
                   "heading is above it, or --header no to load every line",
                   source->input.number);
    return SOURCE_WRONG;
}

// What was skipped on evidence is reported all the same.
static void heading_tell(const struct source *source, uint64_t line)
{
    if (!source->is_preview)
        complain("%s:%" PRIu64 ": skipped as the heading%s (--header no loads every line)",
                 source->input.name, line, source->titles ? ", with the titles above it" : "");
}

// Lines before the one that has the names chosen, or more than one column, may be titles.
static enum source_step title_skip(struct source *source)
{
    bool may_follow = load_options.key_column || load_options.value_column || width(source) == 1;

    if (!may_follow || load_options.header == HEADER_NO || source->titles == TITLES_MAX)
        return columns_unchosen(source);
    source->titles++;
    if (csv_count(&source->fields) > source->title_columns)
        source->title_columns = csv_count(&source->fields);
    return SOURCE_LATER;
}

// True when each separator of the line is followed by a blank.
static bool are_spaced(const struct source *source)
{
    uint32_t count = csv_count(&source->fields);

    for (uint32_t i = 1; i < count; i++) {
        struct slice field = csv_field(&source->fields, i);

        if (field.size == 0 || field.data[0] != ' ')
            return false;
    }
    return count > 1;
}

// The first line that has both columns, when no name shows that it is the heading.
static enum source_step heading_guess(struct source *source)
{
    struct slice key = csv_field(&source->fields, source->key);
    bool is_heading = load_options.header == HEADER_YES;
    // A title with empty columns may instead be a record, or a heading that lacks a name.
    bool has_rival = source->title_columns > source->key && source->title_columns > source->value &&
                     !is_usual_key(key);

    if (load_options.header == HEADER_NO)
        return SOURCE_RECORD;
    if (is_heading && !source->titles) {
        source->may_have_title = !load_options.key_column && !load_options.value_column;
        return SOURCE_LATER;
    }
    if (is_heading && is_numeric(key)) // then the heading is above
        return source->titles == 1 ? SOURCE_RECORD : titles_unclear(source);
    if (!is_heading && !are_names(source)) {
        source->may_have_title = !source->titles;
        if (!source->titles)
            return SOURCE_RECORD;
        (void)bad(source, "the lines above this record lack a column, and there is no heading: "
                          "remove them, or use --header no if they are records with empty values");
        return SOURCE_WRONG;
    }
    if (has_rival)
        return titles_unclear(source);
    if (is_heading) {
        heading_tell(source, source->input.number);
    } else {
        source->maybe_heading = source->input.number;
        source->numbers_needed = is_usual_key(key) ? 1 : SAMPLE_ROWS;
    }
    return SOURCE_LATER;
}

static enum source_step columns_learn(struct source *source)
{
    bool is_heading = false;
    int key = column_chosen(source, load_options.key_column, &is_heading);
    int value = column_chosen(source, load_options.value_column, &is_heading);

    if (!load_options.key_column)
        key = column_usual(source, "key", value, 0);
    if (!load_options.value_column)
        value = column_usual(source, "value", key, 1);
    if (key == COLUMN_NONE || value == COLUMN_NONE)
        return title_skip(source);
    source->has_columns = true;
    source->is_spaced = are_spaced(source);
    source->columns = csv_count(&source->fields);
    source->key = (uint32_t)key;
    source->value = (uint32_t)value;
    if ((is_heading || load_options.header == HEADER_YES) &&
        (is_ambiguous(source, load_options.key_column, source->key) ||
         is_ambiguous(source, load_options.value_column, source->value)))
        return SOURCE_WRONG;
    if (!is_heading && (load_options.header == HEADER_NO ||
                        !table_are_usual_names(csv_field(&source->fields, source->key),
                                               csv_field(&source->fields, source->value))))
        return heading_guess(source);
    if ((!is_heading && load_options.header != HEADER_YES) || source->titles)
        heading_tell(source, source->input.number);
    return SOURCE_LATER;
}

// One of the first rows below a line that may be the heading. It is a record either way, so it is
// loaded without waiting for the decision.
static enum source_step heading_decide(struct source *source)
{
    if (csv_count(&source->fields) <= source->key ||
        !is_numeric(csv_field(&source->fields, source->key)))
        return heading_unclear(source, source->maybe_heading);
    if (++source->numbers == source->numbers_needed) {
        heading_tell(source, source->maybe_heading);
        source->maybe_heading = 0;
    }
    return SOURCE_RECORD;
}

// Another separator in the first field, as in 1|Lee, Ann; 0: there is none.
static char rival_separator(const struct source *source, struct slice line)
{
    struct slice field = csv_field(&source->fields, 0);

    if (source->has_separator || source->input.separator == '\t' ||
        csv_count(&source->fields) < 2 || trimmed(line).data[0] == '"')
        return 0;
    for (size_t i = 0; i < field.size; i++) {
        if (field.data[i] && strchr(",;|\t", field.data[i]))
            return (char)field.data[i];
    }
    return 0;
}

static enum source_step first_lines_read(struct source *source, struct slice line)
{
    char rival = rival_separator(source, line);

    if (!rival)
        return columns_learn(source);
    (void)snprintf(source->why, sizeof source->why,
                   "either '%c' or '%c' may separate the columns: choose with --separator", rival,
                   source->input.separator);
    return SOURCE_WRONG;
}

enum source_step table_end(struct source *source)
{
    if (source->may_have_title)
        return title_decide(source, SOURCE_ENDED);
    if (source->is_cut)
        return SOURCE_ENDED;
    if (source->maybe_heading && !source->numbers)
        return heading_unclear(source, source->maybe_heading);
    if (source->maybe_heading)
        heading_tell(source, source->maybe_heading);
    if (source->has_columns || source->titles == 0)
        return SOURCE_ENDED;
    (void)bad(
        source,
        load_options.key_column || load_options.value_column
            ? "no line has the columns that --key and --value name"
            : "no line has two columns: use --separator, or --header no if the values are empty");
    return SOURCE_WRONG;
}

// ---- lines --------------------------------------------------------------------------------------

static bool is_empty(const struct source *source, uint32_t from)
{
    for (uint32_t i = from; i < csv_count(&source->fields); i++) {
        if (trimmed(csv_field(&source->fields, i)).size > 0)
            return false;
    }
    return true;
}

static struct slice field_of(const struct source *source, uint32_t column)
{
    struct slice field = csv_field(&source->fields, column);

    if (source->is_spaced && column > 0 && field.size > 0 && field.data[0] == ' ')
        field = slice_of(field.data + 1, field.size - 1);
    return field;
}

static enum source_step row_read(struct source *source)
{
    struct slice key;

    if (csv_count(&source->fields) <= source->key || csv_count(&source->fields) <= source->value)
        return bad(source, "there are too few columns");
    if (!is_empty(source, source->columns))
        return bad(
            source,
            "there are too many columns: a field that contains the separator must be quoted");
    key = field_of(source, source->key);
    if (key.size == 0)
        return bad(source, "the key is empty");
    record_set(&source->record, key, field_of(source, source->value));
    return SOURCE_RECORD;
}

enum source_step table_read(struct source *source, struct slice line)
{
    if (!text_is_utf8(line)) {
        foreign_refuse(source, "this is not UTF-8; if it comes from Windows",
                       "iconv -f WINDOWS-1252 -t UTF-8");
        return SOURCE_WRONG;
    }
    if (source->titles > 0 && !source->has_columns && !source->has_separator &&
        table_separator(line))
        source->input.separator = table_separator(line); // a title has none, or another one
    if (csv_split(line, source->input.separator, &source->fields))
        return bad(source, "a quote is not closed, or text follows the closing quote");
    if (is_empty(source, 0))
        return SOURCE_LATER;
    if (!source->has_columns || source->maybe_heading) {
        enum source_step step =
            source->has_columns ? heading_decide(source) : first_lines_read(source, line);

        if (step != SOURCE_RECORD)
            return step;
    }
    return row_read(source);
}
