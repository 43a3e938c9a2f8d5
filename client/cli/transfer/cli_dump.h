// SPDX-License-Identifier: Apache-2.0
// A dump for other commands.
#ifndef CLIENT_CLI_TRANSFER_CLI_DUMP_H
#define CLIENT_CLI_TRANSFER_CLI_DUMP_H

#include "client/cli/cli_options.h"

// Receives a JSON line with its line feed.
typedef void dump_line_take(void *data, struct slice line);

// Passes the lines to `take`, or prints them if it is NULL. Returns 0 if the dump is complete, or
// the exit code of a reported failure.
int dump_lines(struct cli *cli, dump_line_take *take, void *data);

#endif
