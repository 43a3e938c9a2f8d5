// SPDX-License-Identifier: Apache-2.0
// The commands for backups, and their options.
#ifndef CLIENT_CLI_BACKUP_CLI_BACKUP_H
#define CLIENT_CLI_BACKUP_CLI_BACKUP_H

#include "client/cli/cli_options.h"

int command_backup(struct cli *cli);
int command_backup_list(struct cli *cli);
int command_backup_verify(struct cli *cli);
int command_backup_prune(struct cli *cli);
int command_restore(struct cli *cli);

extern const struct option_table backup_table, backup_list_table, backup_verify_table,
    backup_prune_table, restore_table;

#endif
