// SPDX-License-Identifier: Apache-2.0
#include "sim/study/forecast/command.h"

#include "base/diagnostic.h"
#include "base/option.h"
#include "base/text.h"
#include "base/text_file.h"
#include "sim/study/forecast/prediction.h"
#include "sim/study/placement/placement.h"

#define PROGRAM "quorate-sim forecast"

enum { FILE_SIZE_MAX = 64 << 20 };

struct wanted {
    struct scenario_options question;
    double sync_ms;
    bool is_json;
    const char *report_path; // NULL: none
    const char *path;
    struct buffer command;
};

#define AT(field) OPTION_AT(struct wanted, field)

static const char *const formats[] = {"table", "json", NULL};

// A bare number can have any spelling of strtod, such as "+1".
static int take_sync_time(const struct option_row *row, void *at, const char *text,
                          struct buffer *why)
{
    size_t before = why->size;

    if (!option_decimal(row, at, text, why))
        return 0;
    why->size = before;
    return take_decimal(row, at, text, why);
}

static const struct option_row rows[] = {
    {"plan", "STEPS",
     "Forecast these steps of quorate cluster plan, separated by semicolons (the staged ones)",
     option_text, AT(question.plan), .repeat = OPTION_ONCE},
    {"add", "COUNT", "Forecast the addition of this many nodes like the busiest ones",
     option_number, AT(question.add), "1", 0, MEMBERS_MAX - 1, .repeat = OPTION_LAST},
    {"reads", "LEVEL", "The level at which the clients read: one, local, quorum or all",
     option_word, AT(question.reads), "quorum", .words = level_words, .repeat = OPTION_LAST},
    {"sync-ms", "MS", "The time that a node takes to sync its log", take_sync_time, AT(sync_ms),
     "0.5", 0, 10000, .words = in_ms, .repeat = OPTION_LAST},
    {"seed", "NUMBER", "Random seed; the same seed gives identical output", option_number,
     AT(question.seed), "1", 0, 0x1p64, .repeat = OPTION_LAST},
    {0},
};

static const struct option_row output_rows[] = {
    {"format", "FORMAT", "table or json", option_word, AT(is_json), "table", .words = formats,
     .letter = 'f', .repeat = OPTION_LAST},
    {"report", "FILE", "Also write an HTML report", option_text, AT(report_path),
     .repeat = OPTION_LAST},
    {0},
};

static void wanted_read(struct wanted *wanted, int argc, char **argv)
{
    struct option_line line = {
        .program = PROGRAM,
        .arguments = "FILE",
        .text =
            "Reads the output of quorate cluster export from FILE, or from standard input if FILE "
            "is -. Names the bottleneck, and forecasts the load of each node after topology "
            "changes, during outages and on a consistent-hashing ring, and the staleness of "
            "reads at each level.\vExit status: 0 success; 2 usage error, invalid file or "
            "impossible plan; 8 a file could not be read or written.",
        .examples = "quorate cluster export | quorate-sim forecast - --add 2",
        .tables = {{.rows = rows, .into = wanted, .noted = &wanted->command},
                   {.rows = output_rows, .into = wanted}}};
    struct buffer why = {0};

    option_defaults(rows, wanted);
    option_defaults(output_rows, wanted);
    buffer_add_format(&wanted->command, PROGRAM);
    if (option_read_line(&line, argc, argv) != 1)
        buffer_add_format(&why, "give one file, which quorate cluster export wrote");
    else if (wanted->question.reads == LEVEL_OF_EACH)
        buffer_add_format(&why, "--reads each: this level is for writes only");
    if (why.size)
        option_fail(PROGRAM, &why);
    wanted->path = argv[1];
    buffer_add_u8(&wanted->command, ' ');
    text_add_quoted(&wanted->command, wanted->path);
    buffer_add_u8(&wanted->command, 0);
}

static int complain(const char *subject, const char *why, int err)
{
    diagnostic_print(PROGRAM ": %s: %s\n", subject, why);
    return err_exit(err);
}

static int deliver(const struct wanted *wanted, const struct prediction *prediction)
{
    struct buffer out = {0};
    int code = 0;

    if (wanted->report_path) {
        prediction_page(prediction, (const char *)wanted->command.data, wanted->question.seed,
                        &out);
        code = deliver_file(PROGRAM, "cannot write the report", wanted->report_path,
                            buffer_slice(&out));
        out.size = 0;
    }
    if (wanted->is_json)
        prediction_json(prediction, &out);
    else
        prediction_text(prediction, deliver_columns(), &out);
    code = code ? code : deliver_text(PROGRAM, buffer_slice(&out));
    buffer_done(&out);
    return code;
}

static int forecast(const struct wanted *wanted, const struct export *export, struct arena *arena)
{
    struct prediction prediction;
    const char *why = scenarios_make(export, &wanted->question, arena, &prediction.scenarios);
    int code = why ? complain("the plan is not possible", why, ERR_INVALID) : 0;

    if (!code) {
        staleness_make(&prediction.scenarios.list[0]->load, wanted->sync_ms, wanted->question.seed,
                       &prediction.staleness);
        code = deliver(wanted, &prediction);
    }
    scenarios_done(&prediction.scenarios);
    return code;
}

int forecast_main(int argc, char **argv)
{
    struct wanted wanted = {0};
    struct arena arena = {0};
    struct export *export = arena_new(&arena, sizeof *export);
    struct buffer text = {0}, cause = {0};
    const char *why;
    int code;

    wanted_read(&wanted, argc, argv);
    code = text_file_read(strcmp(wanted.path, "-") == 0 ? NULL : wanted.path, FILE_SIZE_MAX, &text,
                          &cause);
    if (code)
        code = complain(wanted.path, arena_text(&arena, "%.*s", (int)cause.size, cause.data), code);
    else if ((why = export_read(buffer_slice(&text), &arena, export)))
        code = complain(wanted.path, why, ERR_INVALID);
    else if (!(code = deliver_spares(PROGRAM, wanted.report_path, wanted.path)))
        code = forecast(&wanted, export, &arena);
    topology_free(export->topology);
    buffer_done(&text);
    buffer_done(&cause);
    buffer_done(&wanted.command);
    arena_done(&arena);
    return code;
}
