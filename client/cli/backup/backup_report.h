// SPDX-License-Identifier: Apache-2.0
// Prints restore points.
#ifndef CLIENT_CLI_BACKUP_BACKUP_REPORT_H
#define CLIENT_CLI_BACKUP_BACKUP_REPORT_H

#include "client/cli/backup/backup_file.h"
#include "client/cli/cli_options.h"

// Prints a line, as text or as JSON. The records and the size are those since the previous point.
void backup_report_point(struct cli *cli, const struct backup_label *point);

#endif
