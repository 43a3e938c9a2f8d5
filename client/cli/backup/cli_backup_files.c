// SPDX-License-Identifier: Apache-2.0
// quorate backup list, verify and prune. They work on the files alone and need no cluster.
#include "base/json.h"
#include "client/cli/backup/backup_report.h"
#include "client/cli/backup/backup_state.h"
#include "client/cli/backup/cli_backup.h"
#include "node/data/access.h"

#include <errno.h>
#include <inttypes.h>
#include <unistd.h>

static struct prune_options {
    uint64_t before_ms;
} options;

static const struct option_row prune_rows[] = {
    {"before", "TIME", "The earliest time that must remain restorable, or its age, such as 7d",
     backup_time_read, OPTION_AT(struct prune_options, before_ms)},
    {0},
};

const struct option_table backup_prune_table = {.rows = prune_rows, .into = &options};

// ---- list and verify ----------------------------------------------------------------------------

struct file_survey {
    struct cli *cli;
    struct backup_set set;
    bool reads_lines;
    struct backup_line line;
    struct backup_label label;
    uint64_t id;             // of the previous file; 0: that file cannot be restored
    uint64_t records, bytes; // since the last point
    uint64_t points, problems;
    uint64_t newest_ms;
};

static int line_check(void *data, struct slice text)
{
    return backup_line_read(text, data) ? 0 : BACKUP_LINE_BAD;
}

static const char *link_check(const struct file_survey *survey, size_t index)
{
    const struct backup_name *names = survey->set.names;

    if (names[index].is_base)
        return NULL;
    if (index == 0 || names[index - 1].number + 1 != names[index].number)
        return "the backup is incomplete: the file before it is missing";
    if (survey->id && survey->id != survey->label.parent)
        return "the file belongs to another backup than the file before it";
    return NULL;
}

static bool file_check(struct file_survey *survey, size_t index)
{
    const char *wrong = backup_set_label(&survey->set, index, &survey->label);
    const char *path = backup_set_path(&survey->set, survey->set.names[index]);
    struct access users = {0};

    if (!wrong)
        wrong = link_check(survey, index);
    if (!wrong && access_decode(buffer_slice(&survey->label.users), &users))
        wrong = "its list of users is corrupt";
    access_done(&users);
    if (wrong)
        complain("%s: %s", path, wrong);
    return !wrong && !(survey->reads_lines && backup_file_read(path, line_check, &survey->line));
}

static void file_survey_add(struct file_survey *survey, size_t index)
{
    struct backup_label *label = &survey->label;
    bool is_good = file_check(survey, index);
    bool is_base = survey->set.names[index].is_base;
    uint64_t previous = survey->id;

    survey->problems += !is_good;
    survey->id = is_good && (is_base || previous) ? label->id : 0;
    if (!survey->id || survey->id == previous) // a base repeats the point that it replaces
        return;
    label->records = survey->records = (is_base ? 0 : survey->records) + label->records;
    label->size = survey->bytes = (is_base ? 0 : survey->bytes) + label->size;
    if (!label->from_ms)
        return;
    if (!survey->reads_lines)
        backup_report_point(survey->cli, label);
    survey->points++;
    survey->newest_ms = label->until_ms;
    survey->records = survey->bytes = 0;
}

static void verify_summary(const struct file_survey *survey)
{
    struct output *output = &survey->cli->output;
    struct buffer json = {0};

    if (survey->cli->format == FORMAT_JSON) {
        json_open(&json, NULL, '{');
        json_number(&json, "files", survey->set.count);
        json_number(&json, "problems", survey->problems);
        json_number(&json, "points", survey->points);
        json_or_null(&json, "newest_ms", survey->newest_ms);
        output_object(output, &json);
        return;
    }
    output_format(output, "%zu files, %" PRIu64 " problems, %" PRIu64 " intact restore points",
                  survey->set.count, survey->problems, survey->points);
    if (survey->points)
        output_format(output, ", the newest at %s", backup_time_of(survey->newest_ms).text);
    output_format(output, "\n");
}

static int files_survey(struct cli *cli, bool reads_lines)
{
    struct file_survey survey = {.cli = cli, .reads_lines = reads_lines};
    int code = backup_set_open(&survey.set, cli->arguments[0], NULL);

    for (size_t i = 0; !code && i < survey.set.count; i++)
        file_survey_add(&survey, i);
    if (!code && reads_lines)
        verify_summary(&survey);
    if (survey.problems) {
        code = err_exit(ERR_DAMAGED);
    } else if (!code && !survey.points) {
        complain("%s: there is no restore point%s", cli->arguments[0],
                 survey.set.count ? ": the first backup has not finished" : "");
        code = err_exit(ERR_NOT_FOUND);
    }
    record_done(&survey.line.record);
    backup_label_done(&survey.label);
    backup_set_close(&survey.set);
    return code;
}

int command_backup_list(struct cli *cli)
{
    return files_survey(cli, false);
}

int command_backup_verify(struct cli *cli)
{
    return files_survey(cli, true);
}

// ---- prune --------------------------------------------------------------------------------------

// Merges a restore point and the files that it needs into a base with the same number.
static int base_write(struct cli *cli, struct backup_set *set, size_t index,
                      struct backup_label *label)
{
    struct backup_state state = {.seed = label->seed,
                                 .expired_ms = label->from_ms,
                                 .shows_progress = cli->output.error_terminal};
    struct backup_writer writer = {0};
    int code = backup_state_read(&state, set, index);
    struct slice line;
    char why[400];

    if (!code)
        backup_writer_start(&writer, (const char *)set->temporary.data);
    label->parent = label->records = 0;
    for (; !code && !writer.error && backup_state_take(&state, &line); label->records++) {
        backup_writer_add(&writer, line);
        backup_writer_add(&writer, slice_of_text("\n"));
    }
    if (!code && state.sorter.error) {
        sorter_explain(&state.sorter, why, sizeof why);
        complain("%s", why);
        code = err_exit(ERR_IO);
    }
    if (!code)
        code = backup_writer_finish(
            &writer, label, backup_set_path(set, (struct backup_name){label->number, true}));
    backup_writer_done(&writer);
    backup_state_done(&state);
    return code;
}

// The newest file is removed first, so that an interrupted prune leaves valid restore points.
static int files_remove(struct backup_set *set, size_t count)
{
    for (size_t i = count; i-- > 0;) {
        const char *path = backup_set_path(set, set->names[i]);

        if (unlink(path)) {
            complain("cannot remove %s: %s", path, strerror(errno));
            return err_exit(ERR_IO);
        }
    }
    return 0;
}

// Files are removed only after their base has been read back.
static int files_prune(struct cli *cli, struct backup_set *set, size_t index,
                       struct backup_label *label)
{
    size_t count = index + !set->names[index].is_base;
    struct backup_line line = {0};
    int code = set->names[index].is_base ? 0 : base_write(cli, set, index, label);

    if (!code && count)
        code = backup_file_read(backup_set_path(set, (struct backup_name){label->number, true}),
                                line_check, &line);
    record_done(&line.record);
    if (code)
        complain("backup prune: no file was removed");
    return code ? code : files_remove(set, count);
}

static void prune_summary(struct cli *cli, size_t removed)
{
    struct buffer json = {0};

    if (cli->format != FORMAT_JSON) {
        output_format(&cli->output, "%zu files removed\n", removed);
        return;
    }
    json_open(&json, NULL, '{');
    json_number(&json, "removed", removed);
    output_object(&cli->output, &json);
}

int command_backup_prune(struct cli *cli)
{
    struct backup_label label = {0};
    struct backup_set set;
    size_t index = SIZE_MAX;
    int code;

    if (!options.before_ms) {
        complain("backup prune: give --before, for example --before 7d");
        return err_exit(ERR_INVALID);
    }
    code = backup_set_open(&set, cli->arguments[0], "prune");
    if (!code && set.count == 0) {
        complain("%s: there is no backup in this directory", cli->arguments[0]);
        code = err_exit(ERR_NOT_FOUND);
    }
    if (!code)
        code = backup_set_find(&set, options.before_ms, &index, &label);
    if (!code && index != SIZE_MAX)
        code = files_prune(cli, &set, index, &label);
    if (!code)
        prune_summary(cli, index == SIZE_MAX ? 0 : index + !set.names[index].is_base);
    backup_label_done(&label);
    backup_set_close(&set);
    return code;
}
