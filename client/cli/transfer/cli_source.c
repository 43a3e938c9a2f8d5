// SPDX-License-Identifier: Apache-2.0
#include "client/cli/transfer/cli_source.h"

#include "base/err.h"
#include "base/text.h"
#include "client/cli/cli_session.h"
#include "client/cli/transfer/cli_definition.h"
#include "client/cli/transfer/cli_export.h"
#include "client/cli/transfer/cli_redis.h"

#include <stdarg.h>
#include <stdio.h>
#include <strings.h>

enum { LINE_SIZE_MAX = 384 << 20 }; // the largest key that replicates, in base64

struct load_options load_options;

static int read_separator(const struct option_row *row, void *at, const char *text,
                          struct buffer *why)
{
    (void)row;
    if (strcmp(text, "tab") == 0 || strcmp(text, "\\t") == 0)
        text = "\t";
    if (strlen(text) != 1 || strchr("\"\r\n", *text))
        return option_refuse(why, "give one ASCII character other than a quote, or tab");
    *(char *)at = *text;
    return 0;
}

#define AT(field) OPTION_AT(struct load_options, field)

static const char *const headers[] = {"", "no", "yes", NULL};
static const struct option_row rows[] = {
    {"continue-on-error", NULL, "Count failed records and continue", option_on, AT(go_on)},
    {"window", "COUNT", "Records in flight (64)", option_number, AT(window), NULL, 1, WINDOW_MAX,
     .repeat = OPTION_LAST},
    {"key", "COLUMN", "CSV or JSON lines: name or number of the key column", option_text,
     AT(key_column), .repeat = OPTION_ONCE},
    {"value", "COLUMN", "CSV or JSON lines: name or number of the value column", option_text,
     AT(value_column), .repeat = OPTION_ONCE},
    {"header", "yes|no", "Whether the first line names the columns", option_word, AT(header),
     .words = headers, .min = HEADER_NO, .repeat = OPTION_LAST},
    {"separator", "CHAR", "CSV: the character between columns, or tab", read_separator,
     AT(separator), .repeat = OPTION_LAST},
    {"prefix", "TEXT", "Load only keys that begin with TEXT", option_text, AT(prefix),
     .repeat = OPTION_ONCE},
    {"dry-run", NULL, "Write nothing; list the keys that would be created or replaced", option_on,
     AT(dry_run)},
    {"from-redis", "HOST:PORT",
     "Instead of FILE: copy the strings, hashes, sets and sorted sets of this Redis server",
     option_text, AT(from_redis), .repeat = OPTION_ONCE},
    {"table", "NAME", "FILE is an Amazon DynamoDB export; put its items into this table",
     option_text, AT(table), .repeat = OPTION_ONCE},
    {"partial", NULL, "Accept a dump, export or copy that is incomplete", option_on, AT(partial)},
    {0},
};

const struct option_table load_table = {.rows = rows, .into = &load_options};

int source_open_file(struct source *source, const char *path)
{
    struct buffer why = {0};
    int err;

    lines_close(&source->input);
    source->input = (struct lines){.name = path};
    err = lines_open(path, LINE_SIZE_MAX, &source->input, &why);
    source->input.is_plain = !source->export; // other files are read more than once
    if (err)
        complain("%.*s", (int)why.size, (const char *)why.data);
    buffer_done(&why);
    return err ? ERR_INVALID : 0;
}

enum source_step source_take_line(struct source *source, bool may_wait, struct slice *out)
{
    int got = lines_read(&source->input, may_wait, out);

    if (got >= 0)
        return got ? SOURCE_RECORD : SOURCE_ENDED;
    if (got == ERR_AGAIN)
        return SOURCE_LATER;
    source->err = got;
    (void)snprintf(source->why, sizeof source->why, "%s", source->input.problem);
    return SOURCE_WRONG;
}

void source_report_loss(struct source *source, const char *format, ...)
{
    char why[SOURCE_WHY_SIZE];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(why, sizeof why, format, arguments);
    va_end(arguments);
    source->is_incomplete = true;
    complain("%s: %s%s", source->input.name, why,
             load_options.partial ? "" : "; --partial accepts this");
}

// Returns the options that do not apply to the source, if any of them is given.
static const char *options_misplaced(const struct cli *cli)
{
    bool is_for_files = cli->bucket || load_options.key_column || load_options.value_column ||
                        load_options.header || load_options.separator || cli->input_format;

    if (!load_options.from_redis == !cli->argument_count)
        return "give either FILE or --from-redis: see quorate load --help";
    if (cli->set & CLI_SET_BLIND && (cli->set & CLI_IF_ABSENT || load_options.dry_run))
        return "--if-absent and --dry-run read each key first, so they cannot be combined with "
               "--blind";
    if (load_options.from_redis && (is_for_files || load_options.table))
        return "--from-redis cannot be combined with --bucket, --table or options for file formats";
    if (load_options.table && (is_for_files || cli->set || cli->put.strict || load_options.prefix ||
                               load_options.dry_run))
        return "the only load options for --table are --continue-on-error, --window and --partial";
    return NULL;
}

int source_open(struct source *source, const struct cli *cli)
{
    *source = (struct source){.cli = cli};
    source->record.key_name = load_options.key_column;
    source->record.value_name = load_options.value_column;
    if (options_misplaced(cli)) {
        complain("load: %s", options_misplaced(cli));
        return ERR_INVALID;
    }
    if (load_options.from_redis)
        return redis_source_open(source, load_options.from_redis);
    return load_options.table ? export_open(source, cli->arguments[0])
                              : source_open_file(source, cli->arguments[0]);
}

void source_close(struct source *source)
{
    lines_close(&source->input);
    redis_source_close(source);
    export_close(source);
    definition_free(source->definition);
    record_done(&source->record);
    csv_fields_done(&source->fields);
}

// ---- what the lines are -------------------------------------------------------------------------

static uint8_t first_byte(struct slice line)
{
    size_t at = 0;

    while (at < line.size && line.data[at] == ' ')
        at++;
    return at < line.size ? line.data[at] : 0;
}

static bool is_named_csv(const char *name)
{
    size_t size = strlen(name);

    return size > 4 && strcasecmp(name + size - 4, ".csv") == 0;
}

// "sep=;" is how Excel is told, and no line of the table.
static bool is_separator_line(struct slice line)
{
    return line.size == 5 && memcmp(line.data, "sep=", 4) == 0;
}

static bool is_tsv_heading(struct slice line)
{
    const uint8_t *tab = memchr(line.data, '\t', line.size);
    size_t size = tab ? (size_t)(tab - line.data) : 0;

    return tab && table_are_usual_names(slice_of(line.data, size),
                                        slice_of(tab + 1, line.size - size - 1));
}

static enum source_step refuse(struct source *source, const char *why)
{
    (void)snprintf(source->why, sizeof source->why, "%s", why);
    return SOURCE_WRONG;
}

// A line such as "{user1}:name TAB Ada" begins with a key, and not with a JSON object.
static bool is_object(const struct source *source, struct slice line)
{
    bool has_columns = memchr(line.data, '\t', line.size) || is_named_csv(source->input.name);
    size_t at = 0;

    while (at < line.size && memchr("{ \t", line.data[at], 3))
        at++;
    return first_byte(line) == '{' && (!has_columns || at == line.size || line.data[at] == '"');
}

static bool wants_table(const struct source *source, struct slice line)
{
    enum format format = source->cli->input_format;
    bool has_tab = memchr(line.data, '\t', line.size) != NULL;
    bool is_csv = is_named_csv(source->input.name);

    if (format == FORMAT_CSV || load_options.key_column || load_options.value_column ||
        load_options.separator)
        return true;
    if (format == FORMAT_TSV || !load_options.header)
        return !has_tab && (format ? load_options.header != HEADER_AUTO : is_csv);
    return is_csv || !has_tab || (load_options.header == HEADER_YES && !is_tsv_heading(line));
}

// SOURCE_RECORD: go on with this line; SOURCE_LATER: with the next one, or with the same anew.
static enum source_step lines_learn(struct source *source, struct slice line)
{
    bool is_given = source->cli->input_format != FORMAT_AUTO;

    if (!is_given && is_object(source, line)) {
        source->kind = SOURCE_JSON;
    } else if (!is_given && first_byte(line) == '[' && !memchr(line.data, '\t', line.size)) {
        foreign_refuse(source, "this is a JSON array; load expects one object per line",
                       "jq -c '.[]'");
        return SOURCE_WRONG;
    } else if (wants_table(source, line)) {
        char separator = is_separator_line(line) ? (char)line.data[4] : table_separator(line);

        if (load_options.separator)
            separator = load_options.separator;
        source->has_separator = load_options.separator || is_separator_line(line);
        source->kind = SOURCE_TABLE;
        if (!is_separator_line(line))
            lines_reread_as_csv(&source->input, separator ? separator : ',');
        else
            source->input.separator = separator;
        return SOURCE_LATER;
    } else if (is_given || load_options.header) {
        source->kind = SOURCE_TSV;
        return load_options.header == HEADER_YES ? SOURCE_LATER : SOURCE_RECORD;
    } else if (is_named_csv(source->input.name)) {
        return refuse(source, "the file is named .csv but contains tabs: use --separator tab or "
                              "--separator , for a table, or --format tsv for a dump");
    } else if (is_tsv_heading(line)) {
        return refuse(source, "this line looks like a heading: use --header yes to skip it, or "
                              "--format tsv to load it as a record");
    } else {
        source->kind = SOURCE_TSV;
        source->may_have_title = true;
    }
    return SOURCE_RECORD;
}

// ---- lines --------------------------------------------------------------------------------------

// Spaces alone, or tabs alone: an empty row. A space and a tab are a key without a value.
static bool is_blank(const struct source *source, struct slice line)
{
    size_t spaces = 0, tabs = 0;

    for (size_t i = 0; i < line.size; i++) {
        spaces += line.data[i] == ' ' || line.data[i] == '\r';
        tabs += line.data[i] == '\t';
    }
    return spaces + tabs == line.size && (spaces == 0 || tabs == 0 || source->kind == SOURCE_JSON);
}

// Times of expiry in seconds lie in the first weeks of 1970.
static const struct record_value *value_in_seconds(const struct record *record)
{
    static const uint64_t year_1973_ms = 100000000000;

    for (uint32_t i = 0; i < record->count; i++) {
        if (record->values[i].expires_ms && record->values[i].expires_ms < year_1973_ms)
            return &record->values[i];
    }
    return NULL;
}

static enum source_step json_read(struct source *source, struct slice line)
{
    const struct record_value *value;

    source->line = line;
    marks_read(&source->marks, line);
    if (source->is_preview && source->marks.begins > source->marks.ends &&
        !session_has_bucket(source->cli))
        return SOURCE_LATER; // the lines of a dump have one reading
    if (record_read_json(line, &source->record, source->why)) {
        if (first_byte(line) == '{' && line.data[line.size - 1] == '{') {
            foreign_refuse(source,
                           "this object spans several lines; load expects one object per line",
                           "jq -c .");
            return SOURCE_WRONG;
        }
        return SOURCE_BAD;
    }
    if (source->record.bucket_size && !source->cli->bucket && !source->marks.begins &&
        (load_options.key_column || load_options.value_column))
        return refuse(source, "the member \"bucket\" may be data or name the record's bucket: give "
                              "--bucket, or name the members \"key\" and \"value\" to use it");
    if (source->record.has_ttl && !source->cli->put.ttl_ms)
        return refuse(source,
                      "a member such as \"ttl\" or \"expires\" would be ignored, so the key "
                      "would never expire: write \"expires_ms\" (milliseconds since 1970, "
                      "or null for never), or give --ttl for all records");
    value = value_in_seconds(&source->record);
    if (!value)
        return SOURCE_RECORD;
    (void)snprintf(source->why, sizeof source->why,
                   "\"expires_ms\" %llu is a date in 1970: it appears to be in seconds, but must "
                   "be in milliseconds (%llu)",
                   (unsigned long long)value->expires_ms,
                   (unsigned long long)value->expires_ms * 1000);
    return SOURCE_BAD;
}

// Spreadsheets quote fields and escape nothing; dump does the opposite.
static bool has_two_readings(struct slice line)
{
    const uint8_t *tab = memchr(line.data, '\t', line.size);

    return tab && (memchr(line.data, '\\', line.size) || first_byte(line) == '"' ||
                   first_byte(slice_of(tab + 1, line.size - (size_t)(tab + 1 - line.data))) == '"');
}

static enum source_step tsv_read(struct source *source, struct slice line)
{
    size_t size;

    if (!source->cli->input_format && !text_is_utf8(line)) {
        foreign_refuse(source,
                       "this is not UTF-8; --format tsv stores the bytes of a dump unchanged, but "
                       "if the file comes from Windows",
                       "iconv -f WINDOWS-1252 -t UTF-8");
        return SOURCE_WRONG;
    }
    if (!source->cli->input_format && has_two_readings(line))
        return refuse(source, "this line has quotes or backslashes: use --separator tab for a "
                              "spreadsheet's file, which removes quotes and keeps backslashes, or "
                              "--format tsv for a dump, which keeps quotes and decodes \\t, \\n, "
                              "\\r and \\\\");
    if (source->input.lacks_feed && !source->is_preview)
        complain("%s:%llu: the last line has no line feed, so the file may be truncated",
                 source->input.name, (unsigned long long)source->input.number);
    if (!record_read_tsv(line, &source->record, source->why))
        return SOURCE_RECORD;
    if (memchr(line.data, 0, line.size))
        return foreign_refuse_binary(source);
    size = strlen(source->why);
    if (!memchr(line.data, '\t', line.size) && table_separator(line))
        (void)snprintf(source->why + size, sizeof source->why - size,
                       "; --format csv reads it as CSV");
    return SOURCE_BAD;
}

static enum source_step line_read(struct source *source, struct slice line)
{
    if (source->kind == SOURCE_JSON)
        return json_read(source, line);
    if (source->kind == SOURCE_TABLE)
        return table_read(source, line);
    return tsv_read(source, line);
}

void source_preview(struct source *source, struct source *out)
{
    *out = (struct source){.cli = source->cli, .record = source->record, .is_preview = true};
    out->is_cut = !lines_preview(&source->input, &out->input);
}

enum source_step source_take(struct source *source, bool may_wait)
{
    enum source_step step = SOURCE_LATER;

    if (source->redis)
        return redis_source_take(source);
    if (source->export)
        return export_take(source, may_wait);
    while (step == SOURCE_LATER) {
        struct slice line;
        enum source_step taken = source_take_line(source, may_wait, &line);

        if (taken == SOURCE_ENDED)
            return table_end(source);
        if (taken != SOURCE_RECORD)
            return taken;
        if (source->input.number == 1 && source->kind == SOURCE_NEW && foreign_is(source))
            return SOURCE_WRONG;
        if (is_blank(source, line))
            continue;
        if (source->kind != SOURCE_JSON && source->cli->input_format != FORMAT_TSV &&
            memchr(line.data, 0, line.size))
            return foreign_refuse_binary(source);
        step = source->kind == SOURCE_NEW ? lines_learn(source, line) : SOURCE_RECORD;
        if (step == SOURCE_RECORD)
            step = line_read(source, line);
    }
    return step == SOURCE_RECORD ? table_title_note(source) : step;
}
