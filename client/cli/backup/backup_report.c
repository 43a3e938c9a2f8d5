// SPDX-License-Identifier: Apache-2.0
#include "client/cli/backup/backup_report.h"

#include "base/file.h"
#include "base/json.h"
#include "base/plural.h"
#include "base/text.h"

#include <fcntl.h>
#include <inttypes.h>
#include <unistd.h>

void backup_report_point(struct cli *cli, const struct backup_entry *point)
{
    struct backup_time from = backup_time_of(point->from_ms);
    struct backup_time until = backup_time_of(point->until_ms);
    struct buffer text = {0};

    if (cli->format == FORMAT_JSON) {
        json_open(&text, NULL, '{');
        json_number(&text, "point", point->number);
        json_text(&text, "time", until.text);
        json_number(&text, "time_ms", point->until_ms);
        json_number(&text, "complete_ms", point->from_ms);
        json_number(&text, "records", point->records);
        json_number(&text, "bytes", point->size);
        json_bool(&text, "atomic", point->is_atomic);
        json_bool(&text, "whole_commits", point->is_whole);
        output_object(&cli->output, &text);
    } else {
        text_add_bytes(&text, point->size);
        output_format(&cli->output, "point %" PRIu64 " at %s, complete to %s: %s, %.*s%s%s\n",
                      point->number, until.text, from.text, count_of(point->records, "record").text,
                      (int)text.size, (const char *)text.data,
                      point->is_atomic ? "" : ", tables changing",
                      point->is_whole ? "" : ", Redis commits may be partial");
        buffer_done(&text);
    }
    output_write(&cli->output);
}

int backup_report_metrics(const char *path, const char *location, uint64_t complete_ms)
{
    static const char name[] = "quorate_backup_complete_timestamp_seconds";
    char suffix[32]; // a backup and a verification may share the file
    struct file_target target = {
        .directory = AT_FDCWD, .path = path, .suffix = suffix, .mode = 0644};
    struct buffer text = {0};
    int error;

    if (!path)
        return 0;
    buffer_add_format(
        &text, "# HELP %s The time up to which the newest good restore point is complete.\n", name);
    buffer_add_format(&text, "# TYPE %s gauge\n%s{backup=\"", name, name);
    for (const char *at = location; *at; at++)
        buffer_add_format(&text, "%s%c", strchr("\\\"\n", *at) ? "\\" : "",
                          *at == '\n' ? 'n' : *at);
    buffer_add_format(&text, "\"} %.3f\n", (double)complete_ms / 1000);
    (void)snprintf(suffix, sizeof suffix, ".%d.tmp", getpid());
    error = file_replace_at(&target, buffer_slice(&text));
    buffer_done(&text);
    if (error)
        complain("cannot write the metrics to %s: %s", path, strerror(error));
    return error ? err_exit(ERR_IO) : 0;
}
