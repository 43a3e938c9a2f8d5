// SPDX-License-Identifier: Apache-2.0
// cluster plan --wait: polls the topology until no replica moves.
#ifndef CLIENT_CLI_CLUSTER_CLI_PLAN_WAIT_H
#define CLIENT_CLI_CLUSTER_CLI_PLAN_WAIT_H

#include "client/cli/cli_survey.h"

struct plan_waiter {
    enum plan_action action;
    const char *steps; // that the command has committed, one on each line; otherwise ""
};

// `reply` is the result of the action, or NULL if it sent nothing, and `survey` precedes it. The
// wait ignores topologies that are older than either. After a commit or show, it also fails if a
// pending change was undone. Returns 0, or prints the failure and returns its exit code.
int plan_wait(struct cli *cli, struct quorate_client *client, const struct survey *survey,
              const struct quorate_result *reply, struct plan_waiter waiter);

#endif
