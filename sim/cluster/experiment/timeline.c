// SPDX-License-Identifier: Apache-2.0
#include "sim/cluster/experiment/timeline.h"

#include "base/check.h"
#include "base/diagnostic.h"
#include "base/err.h"
#include "sim/cluster/experiment/cluster.h"
#include "sim/cluster/experiment/regions.h"
#include "sim/study/placement/placement.h"
#include "sim/study/placement/run.h"

#include <inttypes.h>
#include <stdlib.h>

#define PROGRAM "quorate-sim cluster"

// ---- what is to be played -----------------------------------------------------------------------

// One experiment, by nodes that know shards.
static int check_grid(const struct script *script, const struct variant *variant,
                      struct buffer *why)
{
    const struct experiment *experiment = variant->grid.list;

    if (variant->grid.count != 1 || variant->options.shared.repetitions != 1)
        return option_refuse(
            why, "%s: a script runs once, so each option takes one value; use compare for several",
            script->path);
    if (strcmp(experiment->trial.kind->name, "static") != 0)
        return option_refuse(why, "%s: scheme %s: scripts support only the static scheme",
                             script->path, experiment->trial.kind->name);
    if (!(experiment->trial.cluster->rate > 0) && script_has(script, ACT_RATE))
        return option_refuse(why, "%s: rate: cannot be changed in a closed loop (clients)",
                             script->path);
    return 0;
}

// Everything that the run needs beyond what a grid has.
static int variant_set(struct timeline *timeline, struct variant *variant, struct buffer *why)
{
    struct trial *trial = &variant->grid.list->trial;
    uint64_t every_us = variant->options.every_ms * 1000;
    uint64_t intervals = series_intervals(trial->cluster->seconds, every_us);
    uint32_t nodes = script_nodes(&timeline->script, trial->nodes, trial->cluster->seconds, why);

    if (!nodes)
        return ERR_INVALID;
    if (intervals * (nodes + 1) > SERIES_ROWS_MAX)
        return option_refuse(why, "--every: more than %d rows: use a longer interval",
                             SERIES_ROWS_MAX);
    series_init(&variant->series, nodes, (uint32_t)intervals, every_us);
    variant->setup = *trial->cluster;
    variant->setup.script = &timeline->script;
    variant->setup.series = &variant->series;
    variant->setup.founders = trial->nodes;
    variant->grid.list->caveat = cluster_caveats(&variant->setup, &variant->grid.texts);
    trial->nodes = nodes;
    trial->cluster = &variant->setup;
    return cluster_regions_check(&variant->setup, variant->setup.founders, why);
}

static int variants_make(struct timeline *timeline, const struct script_line *line,
                         grid_maker *make, struct buffer *why)
{
    const struct script *script = &timeline->script;
    unsigned count = script->variant_count ? script->variant_count : 1;
    int err = 0;

    timeline->variants = memory_new(count * sizeof *timeline->variants);
    while (timeline->count < count && !err) {
        struct variant *variant = &timeline->variants[timeline->count];
        const char *name = script->variant_count ? script->variants[timeline->count] : NULL;

        timeline->count += 1;
        variant->name = name ? name : "";
        err = cluster_options_vary(&variant->options, line, name, why);
        if (!err)
            err = make(&variant->grid, &variant->options.shared, why);
        if (!err)
            err = check_grid(script, variant, why);
        if (!err)
            err = variant_set(timeline, variant, why);
    }
    return err;
}

static void timeline_done(struct timeline *timeline)
{
    for (unsigned i = 0; i < timeline->count; i++) {
        series_done(&timeline->variants[i].series);
        grid_done(&timeline->variants[i].grid);
        cluster_options_done(&timeline->variants[i].options);
    }
    free(timeline->variants);
    script_done(&timeline->script);
}

// ---- playing ------------------------------------------------------------------------------------

// Side by side on threads; each has the same seed.
static void timeline_play(struct timeline *timeline, const struct options *options)
{
    struct experiment list[SCRIPT_VARIANTS_MAX];
    struct grid grid = {.list = list, .count = timeline->count};

    for (unsigned i = 0; i < timeline->count; i++)
        list[i] = *timeline->variants[i].grid.list;
    run_free(run_new(
        &grid,
        &(struct run_setup){.seed = options->seed, .repetitions = 1, .threads = options->threads}));
}

static void notes_print(const struct timeline *timeline)
{
    for (unsigned i = 0; i < timeline->count; i++) {
        const struct variant *variant = &timeline->variants[i];

        for (uint32_t j = 0; j < variant->series.note_count; j++)
            diagnostic_print("%s: %s%sat %.3g s: %s\n", PROGRAM, variant->name,
                             *variant->name ? ": " : "", variant->series.notes[j].at_s,
                             variant->series.notes[j].text);
    }
}

static int table_save(const struct timeline *timeline, const char *path)
{
    struct arena arena = {0};
    struct answer answer = timeline_answer(timeline, &arena);
    struct buffer csv = {0};
    int code;

    answer_write_csv(&answer, &csv);
    code = deliver_file(PROGRAM, "cannot write the table", path, buffer_slice(&csv));
    buffer_done(&csv);
    arena_done(&arena);
    return code;
}

static int timeline_deliver(const struct timeline *timeline, const struct options *options)
{
    struct buffer csv = {0}, page = {0}, text = {0};
    int codes[5] = {0};

    timeline_csv(timeline, &csv);
    if (options->report_path)
        timeline_page(timeline, &page);
    if (options->format == OUTPUT_JSON)
        timeline_json(timeline, &text);
    else if (options->format == OUTPUT_TABLE)
        timeline_table(timeline, deliver_columns(), &text);
    codes[0] =
        deliver_file(PROGRAM, "cannot write the rows", options->csv_path, buffer_slice(&csv));
    codes[1] =
        deliver_file(PROGRAM, "cannot write the report", options->report_path, buffer_slice(&page));
    codes[4] = table_save(timeline, options->table_path);
    codes[2] = deliver_text(PROGRAM, buffer_slice(options->format == OUTPUT_CSV ? &csv : &text));
    if (options->charts_path)
        codes[3] = timeline_charts(timeline, options->charts_path, PROGRAM);
    buffer_done(&csv);
    buffer_done(&page);
    buffer_done(&text);
    for (int i = 0; i < 4 && !codes[0]; i++)
        codes[0] = codes[i + 1];
    return codes[0];
}

int timeline_command(const struct cluster_options *options, int argc, char **argv, grid_maker *make)
{
    struct timeline timeline = {0};
    struct buffer why = {0};
    int code = deliver_check_input(&options->shared, PROGRAM, options->script_path)
                   ? err_exit(ERR_INVALID)
                   : deliver_check(&options->shared, PROGRAM);
    int err = code ? 0 : script_read(options->script_path, &timeline.script, &why);

    if (!code && !err)
        err = variants_make(&timeline, &(struct script_line){&timeline.script, argc, argv}, make,
                            &why);
    if (err) {
        diagnostic_print("%s: %.*s\n", PROGRAM, (int)why.size, (const char *)why.data);
        code = err_exit(err);
    }
    for (unsigned i = 0; i < timeline.count && !code; i++) { // the script can name further inputs
        const struct cluster_options *own = &timeline.variants[i].options;

        code = deliver_check_delay(&own->shared, PROGRAM, own->client_leg_text);
        code = code ? code : deliver_check(&own->shared, PROGRAM);
    }
    if (!code) {
        timeline_play(&timeline, &options->shared);
        notes_print(&timeline);
        code = timeline_deliver(&timeline, &options->shared);
    }
    buffer_done(&why);
    timeline_done(&timeline);
    return code;
}

bool timeline_run_text(const char *text, grid_maker *make, struct buffer *out)
{
    char *argv[] = {(char[]){"cluster"}, NULL};
    struct timeline timeline = {.script.path = "script"};
    bool is_valid;

    buffer_add_format(&timeline.script.source, "%s\n", text);
    is_valid =
        !script_parse(&timeline.script, out) &&
        !variants_make(&timeline, &(struct script_line){&timeline.script, 1, argv}, make, out);
    if (is_valid) {
        timeline.variants[0].options.shared.threads = 1;
        timeline_play(&timeline, &timeline.variants[0].options.shared);
        timeline_json(&timeline, out);
    }
    timeline_done(&timeline);
    return is_valid;
}
