// SPDX-License-Identifier: Apache-2.0
// Explains why a feed gets no mark while the cluster waits for the writes of a lost node.
#ifndef CLIENT_CLI_CLI_FEED_WAIT_H
#define CLIENT_CLI_CLI_FEED_WAIT_H

#include "client/cli/cli_options.h"

// Zero it when a mark arrives.
struct feed_wait {
    uint64_t next_ms; // when the members are asked again; 0: the wait has not begun
    bool is_reported, was_endless;
};

// Call it after each page without a mark. Returns true if only an operator can end the wait.
bool feed_wait_is_endless(struct feed_wait *wait, struct cli *cli, const char *command);

#endif
