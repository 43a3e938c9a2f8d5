// SPDX-License-Identifier: Apache-2.0
// The shell's own requests, for the names of nodes and buckets.
#ifndef CLIENT_SHELL_LOOKUP_H
#define CLIENT_SHELL_LOOKUP_H

#include "client/lib/api.h"
#include "client/shell/shell.h"

// Updates the endpoints in shell->cli and in the environment of commands.
void lookup_endpoints(struct shell *shell);

// Requests the topology, or the buckets with a prefix, and calls `done` before it returns.
// Ctrl-C ends the wait.
void lookup_run(struct shell *shell, enum method method, const char *prefix,
                struct quorate_done done);

#endif
