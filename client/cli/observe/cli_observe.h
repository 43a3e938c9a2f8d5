// SPDX-License-Identifier: Apache-2.0
// quorate top, quorate slow and quorate cluster export.
#ifndef CLIENT_CLI_OBSERVE_CLI_OBSERVE_H
#define CLIENT_CLI_OBSERVE_CLI_OBSERVE_H

#include "client/cli/cli_options.h"

extern const struct option_table top_table, slow_table;

int command_top(struct cli *cli);
int command_slow(struct cli *cli);
int command_cluster_export(struct cli *cli);

#endif
