// SPDX-License-Identifier: Apache-2.0
// Runs one command, in a process of its own or in that of a shell. There, the commands of a script
// share their connections.
#ifndef CLIENT_CLI_CLI_RUN_H
#define CLIENT_CLI_CLI_RUN_H

#include "client/cli/cli_options.h"

// Zero when there are none.
struct shared_clients {
    struct shared_client {
        struct quorate_client *client; // NULL: none is open
        struct buffer endpoints;
        uint64_t cluster;
        uint64_t used_ms;
    } routing, staying; // see cli_stays_with_endpoints
};

// Returns the exit code. `cli` has its output, commands, session and shared clients, and is
// otherwise zero. argv[0] is the last word of the command's name. A usage error ends the process.
int cli_run(struct cli *cli, const struct command *command, int argc, char **argv);

// The blocking client of a command on keys. The command calls this once, and does not close it.
struct quorate_client *cli_client(struct cli *cli);

// Takes over the client that `cli` has opened, which knows the topology.
void shared_clients_adopt(struct shared_clients *shared, const struct cli *cli,
                          struct quorate_client *client);
void shared_clients_close(struct shared_clients *shared);

#endif
