// SPDX-License-Identifier: Apache-2.0
// The last part of `cluster accept-loss --confirm`: it makes the topology write off the old disks.
#ifndef CLIENT_CLI_CLUSTER_CLI_WRITE_OFF_H
#define CLIENT_CLI_CLUSTER_CLI_WRITE_OFF_H

#include "client/cli/cluster/cli_loss.h"

// Waits for the moves, until the topology names every new disk, and until the nodes have removed
// the summary's removed members a second time. Returns 0, or the exit code of a printed failure.
int write_off_run(struct cli *cli, const struct loss_summary *summary);

#endif
