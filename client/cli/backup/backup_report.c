// SPDX-License-Identifier: Apache-2.0
#include "client/cli/backup/backup_report.h"

#include "base/json.h"
#include "base/text.h"
#include "client/cli/backup/backup_set.h"

#include <inttypes.h>

void backup_report_point(struct cli *cli, const struct backup_label *point)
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
        output_object(&cli->output, &text);
    } else {
        text_add_bytes(&text, point->size);
        output_format(&cli->output,
                      "point %" PRIu64 " at %s, complete to %s: %" PRIu64 " records, %.*s%s\n",
                      point->number, until.text, from.text, point->records, (int)text.size,
                      (const char *)text.data, point->is_atomic ? "" : ", tables changing");
        buffer_done(&text);
    }
    output_write(&cli->output);
}
