// SPDX-License-Identifier: Apache-2.0
// quorate backup list and quorate backup verify.
#include "base/json.h"
#include "client/cli/backup/backup_compare.h"
#include "client/cli/backup/backup_report.h"
#include "client/cli/backup/backup_survey.h"
#include "client/cli/backup/cli_backup.h"

#include <inttypes.h>

static struct verify_options {
    bool against_cluster;
    const char *metrics_file;
    struct keyring keys;
} options;

static const struct option_row rows[] = {
    {"against-cluster", NULL, "Also compare the newest point with quorum reads of all keys",
     option_on, OPTION_AT(struct verify_options, against_cluster)},
    BACKUP_KEY_OPTION(struct verify_options),
    BACKUP_METRICS_OPTION(struct verify_options),
    {0},
};

const struct option_table backup_verify_table = {.rows = rows, .into = &options};
const struct option_table backup_list_table = {.rows = rows + 1, .into = &options};

struct tally {
    uint64_t points, problems;
    uint64_t newest_ms, complete_ms;
};

static struct tally tally_of(const struct backup_set *set)
{
    struct tally tally = {0};

    for (size_t i = 0; i < set->count; i++) {
        tally.problems += set->files[i].fault != NULL;
        if (!set->files[i].is_point)
            continue;
        tally.points++;
        tally.newest_ms = set->files[i].until_ms;
        tally.complete_ms = set->files[i].from_ms;
    }
    return tally;
}

// Writes the metrics, and returns the exit code for the state of the files.
static int survey_conclude(const struct backup_set *set)
{
    struct tally tally = tally_of(set);
    int code = backup_report_metrics(options.metrics_file, set->store.location, tally.complete_ms);

    if (tally.problems)
        return err_exit(ERR_DAMAGED);
    if (tally.points)
        return code;
    complain("%s: there is no restore point%s", set->store.location,
             set->count ? ": the first backup has not finished" : "");
    return err_exit(ERR_NOT_FOUND);
}

int command_backup_list(struct cli *cli)
{
    struct backup_entry sum = {0}; // since the previous point
    struct backup_set set;
    int code = backup_set_open(&set, cli->arguments[0], NULL, &options.keys);

    if (!code)
        code = backup_survey(&set, SURVEY_LABELS);
    for (size_t i = 0; !code && i < set.count; i++) {
        struct backup_entry file = set.files[i];

        if (!file.is_base && !sum.is_point) {
            file.records += sum.records;
            file.size += sum.size;
        }
        sum = file;
        if (sum.is_point)
            backup_report_point(cli, &sum);
    }
    if (!code)
        code = survey_conclude(&set);
    backup_set_close(&set);
    return code;
}

static void verify_summary(struct cli *cli, const struct backup_set *set,
                           const struct backup_comparison *keys)
{
    struct tally tally = tally_of(set);
    struct output *output = &cli->output;
    struct buffer json = {0};

    if (cli->format == FORMAT_JSON) {
        json_open(&json, NULL, '{');
        json_number(&json, "files", set->count);
        json_number(&json, "problems", tally.problems);
        json_number(&json, "points", tally.points);
        json_or_null(&json, "newest_ms", tally.newest_ms);
        if (keys->is_complete) {
            json_number(&json, "equal", keys->equal);
            json_number(&json, "changed", keys->changed);
            json_number(&json, "different", keys->different);
            json_number(&json, "undecided", keys->undecided);
        }
        output_object(output, &json);
        return;
    }
    output_format(output, "%zu files, %" PRIu64 " problems, %" PRIu64 " intact restore points",
                  set->count, tally.problems, tally.points);
    if (tally.points)
        output_format(output, ", the newest at %s", backup_time_of(tally.newest_ms).text);
    output_format(output, "\n");
    if (keys->is_complete)
        output_format(output,
                      "against the cluster: %" PRIu64 " keys equal, %" PRIu64 " changed since, "
                      "%" PRIu64 " different, %" PRIu64 " undecided\n",
                      keys->equal, keys->changed, keys->different, keys->undecided);
}

static int verify_conclude(struct cli *cli, struct backup_set *set, bool *out_was_pruned)
{
    const struct backup_entry *newest = backup_survey_newest(set);
    struct backup_comparison keys = {0};
    int code, compared = 0;

    for (size_t i = 0; i < set->count; i++) {
        if (!set->files[i].is_unreadable)
            backup_set_mark(set, &set->files[i], set->files[i].is_corrupt);
    }
    code = survey_conclude(set);
    if (options.against_cluster && newest)
        compared = backup_compare(cli, set, (size_t)(newest - set->files), &keys);
    if (compared == err_exit(ERR_IO) && !keys.is_complete &&
        !backup_survey_refresh(set, out_was_pruned) && *out_was_pruned) {
        complain("backup verify: files were pruned meanwhile; starting again");
        return 0;
    }
    verify_summary(cli, set, &keys);
    return code ? code : compared;
}

int command_backup_verify(struct cli *cli)
{
    struct backup_set set;
    int code = backup_set_open(&set, cli->arguments[0], NULL, &options.keys);

    for (bool repeats = true; !code && repeats;) {
        repeats = false;
        code = backup_survey(&set, SURVEY_LINES);
        if (!code)
            code = verify_conclude(cli, &set, &repeats);
    }
    backup_set_close(&set);
    return code;
}
