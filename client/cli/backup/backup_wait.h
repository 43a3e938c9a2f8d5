// SPDX-License-Identifier: Apache-2.0
// Explains why a backup gets no mark while the cluster waits for the writes of a lost node.
#ifndef CLIENT_CLI_BACKUP_BACKUP_WAIT_H
#define CLIENT_CLI_BACKUP_BACKUP_WAIT_H

#include "client/cli/cli_options.h"

// Zero it when a mark arrives.
struct backup_wait {
    uint64_t next_ms; // when the members are asked again; 0: the wait has not begun
    bool is_reported, was_endless;
};

// Call it after each page without a mark. Returns true if only an operator can end the wait.
bool backup_wait_is_endless(struct backup_wait *wait, struct cli *cli, uint64_t now_ms);

#endif
