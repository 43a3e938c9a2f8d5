// SPDX-License-Identifier: Apache-2.0
// Compares a restore point with the cluster.
#ifndef CLIENT_CLI_BACKUP_BACKUP_COMPARE_H
#define CLIENT_CLI_BACKUP_BACKUP_COMPARE_H

#include "client/cli/backup/backup_set.h"
#include "client/cli/cli_options.h"

// Numbers of keys. Zeroed at first.
struct backup_comparison {
    bool is_complete;
    uint64_t equal;
    uint64_t changed;   // written or expired since the point
    uint64_t different; // without such a cause
    uint64_t undecided; // unequal, and the change log does not reach back to the point
};

// Returns 0, or an exit code for differences or a failure, which it has reported.
int backup_compare(struct cli *cli, struct backup_set *set, size_t index,
                   struct backup_comparison *out);

// Checks that the client reaches the cluster of the label, if it names one. Sets the label's
// cluster and seed. Returns 0, or the exit code of a reported failure.
int backup_cluster_check(struct quorate_client *client, const char *location,
                         struct backup_label *label);

#endif
