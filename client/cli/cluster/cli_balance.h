// SPDX-License-Identifier: Apache-2.0
// cluster plan balance: takes the sample, and shows what a plan does to the load.
#ifndef CLIENT_CLI_CLUSTER_CLI_BALANCE_H
#define CLIENT_CLI_CLUSTER_CLI_BALANCE_H

#include "client/cli/cli_survey.h"

// Measures the load, and appends the step. If no move is worth making, it prints that instead and
// appends nothing. Returns 0, or prints the failure and returns its exit code.
int balance_measure(struct cli *cli, struct quorate_client *client, const struct survey *survey,
                    struct buffer *step);

// Shows each member's load now and under `planned`, if that records loads. With `json`, it adds
// fields to that object instead.
void balance_show(struct output *output, const struct survey *survey,
                  const struct topology *planned, struct buffer *json);

#endif
