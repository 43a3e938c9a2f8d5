// SPDX-License-Identifier: Apache-2.0
#include "sim/scenario/explore/compare.h"

#include "base/check.h"
#include "base/json.h"
#include "sim/common/output/answer.h"
#include "sim/study/placement/run.h"

#include <stdlib.h>

static const char *const commands[] = {
    [COMPARE_MEANS] = "placement balance movement --scheme=modulo,ring,static,static-balanced "
                      "--event=add --keys=10k --repetitions=10",
    [COMPARE_SAMPLE] = "placement balance movement --scheme=static,ring,static-balanced "
                       "--event=add --keys=100k --repetitions=1 --threads=1 --format=json"};

enum { ARGUMENTS_MAX = 32 };

static bool is_drawn(const struct row *row)
{
    static const struct spot drawn[] = {
        {.event = "", .subject = "load", .copies = "all", .metric = "peak/average"},
        {.event = "", .subject = "load", .copies = "all", .metric = "share"},
        {.subject = "keys", .copies = "all", .metric = "moved"},
        {.subject = "keys", .copies = "all", .metric = "minimum"}};

    for (size_t i = 0; i < sizeof drawn / sizeof *drawn; i++) {
        if (view_matches(row, &drawn[i]))
            return true;
    }
    return false;
}

static bool is_in_verdict(const struct row *row)
{
    const char *scheme = row->labels[LABEL_SCHEME];

    return strcmp(row->labels[LABEL_QUESTION], "balance") == 0 &&
           (strcmp(scheme, "static") == 0 || strcmp(scheme, "ring") == 0);
}

static void rows_keep(struct run_result *result, bool (*is_kept)(const struct row *row))
{
    size_t kept = 0;

    for (size_t i = 0; i < result->count; i++) {
        if (is_kept(&result->rows[i]))
            result->rows[kept++] = result->rows[i];
    }
    result->count = kept;
}

static void means_write(struct run_result *result, struct grid *grid, struct buffer *out)
{
    struct buffer rows = {0};
    struct view *balance;

    rows_keep(result, is_drawn);
    output_json(result, &rows);
    rows_keep(result, is_in_verdict);
    check(view_list(result, &grid->texts, &balance) == 1);
    buffer_add_u8(out, '{');
    json_text(out, "verdict", answer_of(balance).sentence);
    json_name(out, "result");
    buffer_add_slice(out, buffer_slice(&rows));
    json_close(out, '}');
    buffer_done(&rows);
}

static void result_write(enum compare_kind kind, const struct options *options, struct grid *grid,
                         struct buffer *out)
{
    struct run *run = run_new(grid, &(struct run_setup){.seed = options->seed,
                                                        .repetitions = options->repetitions,
                                                        .threads = 1});
    struct run_result result = {.command = (const char *)options->command.data,
                                .seed = options->seed};

    result.rows = run_rows(run, &result.count);
    if (kind == COMPARE_MEANS)
        means_write(&result, grid, out);
    else
        output_json(&result, out);
    run_free(run);
}

bool compare_write(enum compare_kind kind, struct slice options, struct buffer *out)
{
    struct options *parsed = memory_new(sizeof *parsed);
    char *argv[ARGUMENTS_MAX + 1] = {0};
    struct buffer line = {0};
    struct grid grid = {0};
    int argc = 0, err;

    buffer_add_format(&line, "%s", commands[kind]);
    buffer_add_slice(&line, options);
    buffer_add_u8(&line, 0);
    for (char *rest = (char *)line.data; rest; argc++) {
        check(argc < ARGUMENTS_MAX);
        argv[argc] = strsep(&rest, " ");
    }
    sim_options_read(parsed, argc, argv);
    err = grid_make(&grid, parsed, out);
    if (!err)
        result_write(kind, parsed, &grid, out);
    grid_done(&grid);
    sim_options_done(parsed);
    free(parsed);
    buffer_done(&line);
    return !err;
}
