// SPDX-License-Identifier: Apache-2.0
// Reports restore points to people and to monitoring.
#ifndef CLIENT_CLI_BACKUP_BACKUP_REPORT_H
#define CLIENT_CLI_BACKUP_BACKUP_REPORT_H

#include "client/cli/backup/backup_set.h"
#include "client/cli/cli_options.h"

// Prints a line, as text or as JSON. The records and the size are those since the previous point.
void backup_report_point(struct cli *cli, const struct backup_entry *point);

#define BACKUP_METRICS_OPTION(type)                                                                \
    {                                                                                              \
        "metrics-file", "FILE", "Write the time of the newest good point here, for Prometheus",    \
            option_text, OPTION_AT(type, metrics_file), .repeat = OPTION_LAST                      \
    }

// Replaces the metrics file, unless `path` is NULL. The time is 0 if there is no restore point.
// Returns 0, or the exit code of a reported failure.
int backup_report_metrics(const char *path, const char *location, uint64_t complete_ms);

#endif
