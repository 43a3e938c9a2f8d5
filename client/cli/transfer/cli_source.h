// SPDX-License-Identifier: Apache-2.0
// The records of a file, whatever its form: JSON lines, key TAB value, or a table (CSV, or with
// tabs or semicolons) of which two columns are taken.
//
// The first line that is not blank decides. Compressed files, UTF-16, a table without chosen
// columns and a line with two readings are refused, with advice.
//
// With --from-redis or --table, the records come from cli_redis.c or cli_export.c instead.
#ifndef CLIENT_CLI_TRANSFER_CLI_SOURCE_H
#define CLIENT_CLI_TRANSFER_CLI_SOURCE_H

#include "base/lines.h"
#include "client/cli/cli_options.h"
#include "client/cli/cli_record.h"
#include "client/cli/transfer/cli_marks.h"

enum { SOURCE_WHY_SIZE = 640 };

extern struct load_options {
    bool go_on, partial, dry_run;
    uint32_t window;
    const char *prefix, *from_redis, *table, *key_column, *value_column; // NULL: not given
    char separator;                                                      // 0: not given
    enum { HEADER_AUTO, HEADER_NO, HEADER_YES } header;
} load_options;

enum source_kind { SOURCE_NEW, SOURCE_JSON, SOURCE_TSV, SOURCE_TABLE };

struct source {
    const struct cli *cli;
    struct lines input;
    enum source_kind kind;         // of the lines
    struct redis_source *redis;    // cli_redis.h; NULL: the records come from files
    struct export *export;         // cli_export.h; NULL: the file is no export
    uint64_t done, total;          // keys or items of those two; `total` is 0 if it is unknown
    uint64_t unsupported;          // keys that Redis has and quorate cannot store
    uint64_t filtered;             // records, or keys of Redis, without the prefix
    bool is_incomplete;            // see source_report_loss
    struct definition *definition; // of the table of an export; NULL: unknown
    struct slice line;             // of the record, if the file has JSON lines
    struct record record;
    char why[SOURCE_WHY_SIZE];
    int err;            // with `why`; 0: ERR_INVALID
    bool is_preview;    // see source_preview; it prints nothing
    bool is_cut;        // a preview that does not reach the end
    struct marks marks; // of JSON lines
    // the first records, see table_title_note
    bool may_have_title;
    uint32_t sampled;
    unsigned first_traits; // that the first record has, and none from the third on
    unsigned title_traits; // those that set it apart so far
    // a table
    bool has_separator; // it was given, and is not guessed
    struct csv_fields fields;
    bool has_columns; // they are known
    uint32_t columns; // how many there are
    uint32_t key, value;
    bool is_spaced;         // "a, b": a blank behind each separator
    uint64_t maybe_heading; // the number of a line that is the heading if the next rows say so
    uint32_t numbers;       // rows below it so far, all with a number as the key
    uint32_t numbers_needed;
    uint64_t titles;        // lines before the one with the names
    uint32_t title_columns; // the most that one of them has, including empty ones
};

// 0, or ERR_INVALID: it has complained. source_close in either case.
int source_open(struct source *source, const struct cli *cli);
void source_close(struct source *source);

static inline bool source_has_prefix(struct slice key)
{
    struct slice prefix = slice_of_text(load_options.prefix ? load_options.prefix : "");

    return key.size >= prefix.size && slice_equal(slice_of(key.data, prefix.size), prefix);
}

// Opens a second source for what lines_preview shows of a file, so that a file with two readings is
// refused before the first write.
void source_preview(struct source *source, struct source *out);

enum source_step {
    SOURCE_RECORD, // in source->record
    SOURCE_LATER,  // only when it may not wait
    SOURCE_ENDED,
    SOURCE_BAD,  // this line is none; source->why
    SOURCE_WRONG // the file cannot be read (on); the same
};

// The next record. source->input.number is the number of its line.
enum source_step source_take(struct source *source, bool may_wait);

// Reports why the result lacks something. The load then fails, unless --partial was given.
void source_report_loss(struct source *source, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

// Replaces source->input. Returns 0, or ERR_INVALID after reporting the cause.
int source_open_file(struct source *source, const char *path);

// As source_take, but SOURCE_RECORD only means that *out is the next line.
enum source_step source_take_line(struct source *source, bool may_wait, struct slice *out);

// ---- cli_table.c ----

// A line of a table: SOURCE_RECORD, SOURCE_BAD, SOURCE_WRONG, or SOURCE_LATER when it is no record
// but a heading or blank.
enum source_step table_read(struct source *source, struct slice line);

// What separates the columns of this line; 0: nothing does.
char table_separator(struct slice line);

// Whether these two can hardly be anything but the names of a key column and a value column.
bool table_are_usual_names(struct slice key, struct slice value);

// Follows the first records, and refuses the file if the very first may be a title or a heading.
enum source_step table_title_note(struct source *source);

// Refuses a file whose columns or heading were still unclear at its end, or at that of a preview.
enum source_step table_end(struct source *source);

// ---- cli_foreign.c ----

// True when the file is packed or not written in UTF-8: source->why names it and the cure.
bool foreign_is(struct source *source);

// Refuses a line with a NUL byte.
enum source_step foreign_refuse_binary(struct source *source);

// source->why: what is wrong, and "PROGRAM FILE", whose output the user's own command can load.
void foreign_refuse(struct source *source, const char *what, const char *program);

#endif
