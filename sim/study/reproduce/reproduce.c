// SPDX-License-Identifier: Apache-2.0
// Each run is a command of `quorate-sim placement`, read as if it had been typed: what the page
// names as the command is what was done.
#include "sim/study/reproduce/reproduce.h"

#include "base/check.h"
#include "base/diagnostic.h"
#include "sim/study/placement/placement.h"
#include "sim/study/placement/run.h"
#include "sim/study/reproduce/forms.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define PROGRAM "quorate-sim reproduce"

enum { WORDS_MAX = 64 };

// ---- options ------------------------------------------------------------------------------------

struct wanted {
    bool quick;
    uint64_t seed;
    unsigned threads; // 0: all cores
    enum output_format format;
    const char *report_path; // NULL: none
    bool progress;
    const char *const *words; // of names of tables
    int word_count;           // 0: all tables
    struct buffer command;
    struct arena texts;
};

#define AT(field) OPTION_AT(struct wanted, field)

static const char *const formats[] = {"table", "csv", "json", NULL};

static const struct option_row rows[] = {
    {"quick", NULL, "Use fewer repetitions: takes seconds instead of minutes, with larger errors",
     option_on, AT(quick)},
    {0},
};

static const struct option_row run_options[] = {
    {"seed", "NUMBER", "Random seed; the same seed gives identical output", option_number, AT(seed),
     "1", 0, 0x1p64, .repeat = OPTION_LAST},
    {"threads", "COUNT", "Number of threads (all cores)", option_number, AT(threads), NULL, 1,
     THREADS_MAX, .repeat = OPTION_LAST},
    {"format", "FORMAT", "table, csv or json", option_word, AT(format), "table", .words = formats,
     .letter = 'f', .repeat = OPTION_LAST},
    {"report", "FILE", "Also write an HTML report", option_text, AT(report_path),
     .repeat = OPTION_LAST},
    {"no-progress", NULL, "Hide the progress line", option_off, AT(progress)},
    {0},
};

static void wanted_read(struct wanted *wanted, int argc, char **argv)
{
    struct option_line line = {.program = PROGRAM,
                               .arguments = "[TABLE...]",
                               .text = "Recomputes published tables with quorate-sim placement and "
                                       "compares the results with their sources. "
                                       "TABLE selects the tables whose names contain it, such as "
                                       "dynamo.\vExit status: 0 every number was "
                                       "reproduced or is known to differ; 2 usage error; 8 a "
                                       "number was not reproduced, or a file could not "
                                       "be written.",
                               .examples = "quorate-sim reproduce dynamo --quick",
                               .tables = {{.rows = rows, .into = wanted, .noted = &wanted->command},
                                          {.rows = run_options, .into = wanted}}};

    option_defaults(rows, wanted);
    option_defaults(run_options, wanted);
    wanted->progress = isatty(STDERR_FILENO);
    buffer_add_format(&wanted->command, PROGRAM);
    wanted->word_count = option_read_line(&line, argc, argv);
    wanted->words = (const char *const *)argv + 1;
    for (int i = 0; i < wanted->word_count; i++)
        buffer_add_format(&wanted->command, " %s", wanted->words[i]);
    buffer_add_format(&wanted->command, " --seed %llu", (unsigned long long)wanted->seed);
    buffer_add_u8(&wanted->command, 0);
}

static bool is_wanted(const struct wanted *wanted, const struct published_table *table)
{
    for (int i = 0; i < wanted->word_count; i++) {
        if (strstr(table->name, wanted->words[i]))
            return true;
    }
    return wanted->word_count == 0;
}

// ---- a run --------------------------------------------------------------------------------------

// The command line of a table as `quorate-sim placement` gets it; returns how many words.
static int words_of(struct wanted *wanted, const struct published_table *table,
                    char *words[WORDS_MAX])
{
    uint32_t repetitions = wanted->quick ? table->quick : table->full;
    char *rest =
        (char *)arena_text(&wanted->texts, "placement %s --repetitions %u --seed %llu",
                           table->arguments, repetitions, (unsigned long long)wanted->seed);
    int count = 0;

    for (char *word = strtok_r(rest, " ", &rest); word; word = strtok_r(NULL, " ", &rest)) {
        check(count + 1 < WORDS_MAX);
        words[count++] = word;
    }
    words[count] = NULL;
    return count;
}

// Compares the tables from `first` on that share its run; returns how many those are.
static size_t tables_compare(struct wanted *wanted, size_t first, const struct run *run,
                             const char *command, struct comparisons *out)
{
    size_t row_count;
    const struct row *found = run_rows(run, &row_count);
    size_t i = first;

    for (; i < published_count &&
           strcmp(published_tables[i].arguments, published_tables[first].arguments) == 0;
         i++) {
        const struct published_table *table = &published_tables[i];

        for (size_t j = 0; j < table->count && is_wanted(wanted, table); j++) {
            struct comparison *one = &out->list[out->count++];

            *one =
                (struct comparison){.table = table, .value = &table->values[j], .command = command};
            check(compare(found, row_count, one) == 1);
        }
    }
    return i - first;
}

// Makes the run of a table and compares all that share it; returns how many those are.
static size_t table_make(struct wanted *wanted, size_t first, struct comparisons *out)
{
    static struct options options;
    char *words[WORDS_MAX];
    int count = words_of(wanted, &published_tables[first], words);
    struct grid grid = {0};
    struct buffer why = {0};
    struct run *run;
    size_t made;

    sim_options_read(&options, count, words);
    check(grid_make(&grid, &options, &why) == 0);
    run = run_new(
        &grid, &(struct run_setup){.seed = options.seed,
                                   .repetitions = options.repetitions,
                                   .threads = wanted->threads ? wanted->threads : options.threads});
    made =
        tables_compare(wanted, first, run,
                       arena_text(&wanted->texts, "%s", (const char *)options.command.data), out);
    run_free(run);
    grid_done(&grid);
    buffer_done(&why);
    sim_options_done(&options);
    return made;
}

static void tables_make(struct wanted *wanted, struct comparisons *out)
{
    size_t room = 0;

    for (size_t i = 0; i < published_count; i++)
        room += published_tables[i].count;
    out->list = arena_new(&wanted->texts, room * sizeof *out->list);
    for (size_t i = 0; i < published_count;) {
        if (!is_wanted(wanted, &published_tables[i])) {
            i += 1;
            continue;
        }
        if (wanted->progress)
            fprintf(stderr, "\r\033[K%zu of %zu: %s", i + 1, published_count,
                    published_tables[i].name);
        i += table_make(wanted, i, out);
    }
    if (wanted->progress)
        fprintf(stderr, "\r\033[K");
}

// ---- all of it ----------------------------------------------------------------------------------

static int complain(const char *path, int error)
{
    diagnostic_print(PROGRAM ": cannot write %s: %s: choose another path\n", path, strerror(error));
    return err_exit(ERR_IO);
}

static int deliver(const struct wanted *wanted, const struct comparisons *comparisons)
{
    struct buffer out = {0};
    bool whole;
    int err = 0;

    if (wanted->report_path) {
        forms_page(comparisons, &out);
        err = file_save(wanted->report_path, buffer_slice(&out));
        buffer_reset(&out, SIZE_MAX);
    }
    if (wanted->format == OUTPUT_CSV)
        forms_csv(comparisons, &out);
    else if (wanted->format == OUTPUT_JSON)
        forms_json(comparisons, &out);
    else
        forms_text(comparisons, deliver_columns(), &out);
    whole = fwrite(out.data, 1, out.size, stdout) == out.size;
    whole = fflush(stdout) == 0 && whole;
    buffer_done(&out);
    if (err)
        return complain(wanted->report_path, err);
    return whole ? 0 : complain("standard output", errno);
}

static int reproduce(struct wanted *wanted)
{
    struct comparisons comparisons = {.command = (const char *)wanted->command.data,
                                      .seed = wanted->seed};
    int err = wanted->report_path ? file_savable(wanted->report_path) : 0;
    int code;

    if (err)
        return complain(wanted->report_path, err);
    tables_make(wanted, &comparisons);
    if (comparisons.count == 0) {
        fprintf(stderr, PROGRAM ": no table has this name: use any of");
        for (size_t i = 0; i < published_count; i++)
            fprintf(stderr, "%s %s", i ? "," : "", published_tables[i].name);
        fprintf(stderr, "\n");
        return err_exit(ERR_INVALID);
    }
    code = deliver(wanted, &comparisons);
    return !code && comparisons_count(&comparisons, VERDICT_OTHER) ? err_exit(ERR_INTERNAL) : code;
}

int reproduce_main(int argc, char **argv)
{
    struct wanted wanted = {0};
    int code;

    wanted_read(&wanted, argc, argv);
    code = reproduce(&wanted);
    buffer_done(&wanted.command);
    arena_done(&wanted.texts);
    return code;
}
