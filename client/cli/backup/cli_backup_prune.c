// SPDX-License-Identifier: Apache-2.0
// quorate backup prune. It keeps the recent restore points and a selection of older ones. A kept
// point that needs the file of a removed point is merged into a base with the same number and id,
// so the files after it, and a backup that is running, continue from that base.
#include "base/check.h"
#include "base/json.h"
#include "client/cli/backup/backup_state.h"
#include "client/cli/backup/backup_survey.h"
#include "client/cli/backup/cli_backup.h"

#include <inttypes.h>
#include <stdlib.h>
#include <time.h>

enum period { PERIOD_DAY, PERIOD_WEEK, PERIOD_MONTH, PERIODS };
enum { DAY_MS = 86400000, CLOCK_SKEW_MS = 300000, KEEP_MAX = 100000 };

static struct prune_options {
    uint64_t before_ms; // 0: not given
    uint32_t keep[PERIODS];
    bool dry_run;
    struct keyring keys;
} options;

#define AT(field) OPTION_AT(struct prune_options, field)

static const struct option_row rows[] = {
    {"before", "TIME", "Keep everything restorable since this time, or this long ago (2d)",
     backup_time_read, AT(before_ms), .repeat = OPTION_ONCE},
    {"keep-daily", "COUNT", "Keep the last point of each of the last COUNT days that have one",
     option_number, AT(keep[PERIOD_DAY]), NULL, 0, KEEP_MAX, .repeat = OPTION_LAST},
    {"keep-weekly", "COUNT", "The same for weeks, which begin on Monday", option_number,
     AT(keep[PERIOD_WEEK]), NULL, 0, KEEP_MAX, .repeat = OPTION_LAST},
    {"keep-monthly", "COUNT", "The same for months", option_number, AT(keep[PERIOD_MONTH]), NULL, 0,
     KEEP_MAX, .repeat = OPTION_LAST},
    {"dry-run", NULL, "Change nothing; show which points would be kept", option_on, AT(dry_run)},
    BACKUP_KEY_OPTION(struct prune_options),
    {0},
};

const struct option_table backup_prune_table = {.rows = rows, .into = &options};

struct pruning {
    struct cli *cli;
    struct backup_set set;
    size_t end;       // the files from here on are not touched
    bool *is_kept;    // by file: its restore point remains
    bool *is_removed; // by file; a file with both flags is merged into a base
    bool *is_held;    // by file: its generation remains, because a file in it cannot be read
};

// ---- the plan -----------------------------------------------------------------------------------

static uint64_t period_of(enum period period, uint64_t time_ms)
{
    enum { DAYS_SINCE_MONDAY = 3 }; // on 1 January 1970
    time_t seconds = (time_t)(time_ms / 1000);
    uint64_t day = time_ms / DAY_MS;
    struct tm date = {0};

    if (period != PERIOD_MONTH)
        return period == PERIOD_DAY ? day : (day + DAYS_SINCE_MONDAY) / 7;
    (void)gmtime_r(&seconds, &date);
    return (uint64_t)date.tm_year * 12 + (uint64_t)date.tm_mon;
}

// The time of an unreadable file is unknown, so it may be the last point of a period.
static void generation_hold(struct pruning *pruning, size_t index)
{
    const struct backup_set *set = &pruning->set;
    size_t i = backup_set_base(set, index);

    if (pruning->is_held[index] || index >= pruning->end)
        return;
    backup_set_complain(set, &set->files[index],
                        "keeping this file and its generation, which may have a point that a "
                        "--keep option selects");
    do {
        pruning->is_held[i] = true;
        pruning->is_kept[i] = set->files[i].is_point;
    } while (++i < set->count && !set->files[i].is_base);
}

static void periods_keep(struct pruning *pruning, enum period period)
{
    uint32_t left = options.keep[period];
    uint64_t previous = UINT64_MAX;

    for (size_t i = pruning->set.count; left && i-- > 0;) {
        const struct backup_entry *file = &pruning->set.files[i];

        if (file->is_unreadable)
            generation_hold(pruning, i);
        if (!file->is_point || period_of(period, file->until_ms) == previous)
            continue;
        previous = period_of(period, file->until_ms);
        pruning->is_kept[i] = true;
        left--;
    }
}

// Decides about the files from `first` to the next kept point.
static void stretch_plan(struct pruning *pruning, size_t first, size_t point)
{
    const struct backup_entry *files = pruning->set.files;
    size_t needed = point;
    bool merges = false;

    while (needed > first && !files[needed].is_base)
        merges |= files[--needed].is_point;
    for (size_t i = first; i <= point; i++)
        pruning->is_removed[i] = !pruning->is_held[i] && (merges || i < needed);
}

static void plan_make(struct pruning *pruning)
{
    const struct backup_set *set = &pruning->set;

    pruning->is_kept = memory_new(set->count * sizeof(bool));
    pruning->is_removed = memory_new(set->count * sizeof(bool));
    pruning->is_held = memory_new(set->count * sizeof(bool));
    for (size_t i = set->count; !pruning->end && i-- > 0;) {
        pruning->is_kept[i] = set->files[i].is_point;
        if (pruning->is_kept[i] && set->files[i].until_ms <= options.before_ms)
            pruning->end = i + 1;
    }
    for (enum period period = 0; period < PERIODS; period++)
        periods_keep(pruning, period);
    for (size_t first = 0, i = 0; i < pruning->end; i++) {
        if (!pruning->is_kept[i])
            continue;
        stretch_plan(pruning, first, i);
        first = i + 1;
    }
}

static void plan_report(const struct pruning *pruning)
{
    struct output *output = &pruning->cli->output;
    size_t files = 0, points = 0, kept = 0;
    struct buffer json = {0};

    for (size_t i = 0; i < pruning->set.count; i++) {
        const struct backup_entry *file = &pruning->set.files[i];

        files += pruning->is_removed[i];
        points += file->is_point && !pruning->is_kept[i];
        kept += pruning->is_kept[i];
        if (options.dry_run && pruning->cli->format != FORMAT_JSON && pruning->is_kept[i] &&
            i < pruning->end)
            output_format(output, "keep point %" PRIu64 " at %s%s\n", file->number,
                          backup_time_of(file->until_ms).text,
                          i + 1 == pruning->end ? ", and all later points" : "");
    }
    if (pruning->cli->format != FORMAT_JSON) {
        output_format(output, "%zu files %sremoved, with %zu of %zu restore points\n", files,
                      options.dry_run ? "would be " : "", points, points + kept);
        return;
    }
    json_open(&json, NULL, '{');
    json_number(&json, "removed", files);
    json_number(&json, "points_removed", points);
    json_number(&json, "points_kept", kept);
    json_bool(&json, "dry_run", options.dry_run);
    output_object(output, &json);
}

// ---- carrying it out ----------------------------------------------------------------------------

static int read_report(struct backup_set *set, struct backup_entry *file, int err)
{
    if (err)
        backup_set_complain(set, file, set->store.why);
    if (err == ERR_DAMAGED)
        backup_set_mark(set, file, true);
    return err ? err_exit(err) : 0;
}

static int base_write(struct pruning *pruning, size_t index, struct backup_label *label)
{
    struct backup_set *set = &pruning->set;
    struct backup_state state = {.seed = label->seed,
                                 .expired_ms = label->from_ms,
                                 .shows_progress = pruning->cli->output.error_terminal,
                                 .records_damage = true};
    struct backup_writer writer = {0};
    int code = backup_state_read(&state, set, index);
    struct slice line;

    if (!code)
        backup_writer_start(&writer, &set->store, set->keys);
    label->parent = label->records = 0;
    for (; !code && !writer.error && backup_state_take(&state, &line); label->records++) {
        backup_writer_add(&writer, line);
        backup_writer_add(&writer, slice_of_text("\n"));
    }
    if (!code)
        code = backup_sorter_report(&state.sorter);
    if (!code)
        code = backup_set_add(set, &writer, label);
    backup_writer_done(&writer);
    backup_state_done(&state);
    return code;
}

// A base takes precedence over the files that it replaces, so one that cannot be read is removed.
static int base_read_back(struct backup_set *set, const struct backup_label *label,
                          struct backup_line *line)
{
    struct backup_entry base = {.number = label->number, .is_base = true};
    struct backup_name name = backup_set_name(set, &base);
    const char *names = arena_text(&set->arena, "%s\n", name.text);
    int err = backup_file_read(&set->store, name.text, label, backup_survey_line, line);

    if (!err)
        return 0;
    backup_set_complain(set, &base, set->store.why);
    if (backup_store_remove(&set->store, slice_of_text(names))) {
        complain("cannot remove %s/%s: %s; delete it, because it hides the intact files before it",
                 set->store.location, name.text, set->store.why);
        backup_set_mark(set, &base, err == ERR_DAMAGED);
    }
    return err_exit(err);
}

static int point_merge(struct pruning *pruning, size_t index, struct backup_line *line)
{
    struct backup_set *set = &pruning->set;
    struct backup_label label = {0};
    int code =
        read_report(set, &set->files[index], backup_set_read(set, index, &label, NULL, NULL));

    if (!code)
        code = base_write(pruning, index, &label);
    if (!code)
        code = base_read_back(set, &label, line);
    backup_label_done(&label);
    return code;
}

// Files are removed only after the next kept point has been read in full.
static int successors_prepare(struct pruning *pruning)
{
    struct backup_set *set = &pruning->set;
    struct backup_label label = {0};
    struct backup_line line = {0};
    bool follows_removal = false;
    int code = 0;

    for (size_t i = 0; !code && i < pruning->end; i++) {
        if (pruning->is_held[i] && !set->files[i].is_intact)
            continue;
        if (pruning->is_removed[i] && pruning->is_kept[i])
            code = point_merge(pruning, i, &line);
        else if (!pruning->is_removed[i] && follows_removal)
            code = read_report(set, &set->files[i],
                               backup_set_read(set, i, &label, backup_survey_line, &line));
        follows_removal = (follows_removal || pruning->is_removed[i]) && !pruning->is_kept[i];
    }
    record_done(&line.record);
    backup_label_done(&label);
    return code;
}

static int pruning_run(struct pruning *pruning)
{
    struct backup_set *set = &pruning->set;
    int code = backup_survey(set, SURVEY_LABELS);

    if (!code && set->count == 0) {
        complain("%s: there is no backup in this directory", set->store.location);
        return err_exit(ERR_NOT_FOUND);
    }
    if (!code && !set->files[set->count - 1].is_intact) {
        complain("backup prune: the newest generation is damaged or unreadable; run quorate backup "
                 "first");
        code = err_exit(ERR_DAMAGED);
    }
    if (!code)
        plan_make(pruning);
    if (!code && !options.dry_run)
        code = successors_prepare(pruning);
    if (code)
        complain("backup prune: no file was removed");
    else if (!options.dry_run)
        code = backup_set_remove(set, pruning->is_removed);
    if (!code)
        plan_report(pruning);
    return code;
}

int command_backup_prune(struct cli *cli)
{
    struct pruning pruning = {.cli = cli};
    int code;

    if (!options.before_ms && !options.keep[PERIOD_DAY] && !options.keep[PERIOD_WEEK] &&
        !options.keep[PERIOD_MONTH]) {
        complain("backup prune: say what to keep, for example --before 7d or --keep-daily 30");
        return err_exit(ERR_INVALID);
    }
    if (!options.before_ms) // a backup after a loss must not displace the last point before it
        options.before_ms = cli_wall_ms() - 2ULL * DAY_MS;
    if (options.before_ms > cli_wall_ms() + CLOCK_SKEW_MS) {
        complain("backup prune: %s is in the future, so nothing was removed; --before 0s keeps "
                 "only the newest point",
                 backup_time_of(options.before_ms).text);
        return err_exit(ERR_INVALID);
    }
    code = backup_set_open(&pruning.set, cli->arguments[0], options.dry_run ? NULL : "prune",
                           &options.keys);
    if (!code)
        code = pruning_run(&pruning);
    free(pruning.is_kept);
    free(pruning.is_removed);
    free(pruning.is_held);
    backup_set_close(&pruning.set);
    return code;
}
