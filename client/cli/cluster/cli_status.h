// SPDX-License-Identifier: Apache-2.0
#ifndef CLIENT_CLI_CLUSTER_CLI_STATUS_H
#define CLIENT_CLI_CLUSTER_CLI_STATUS_H

#include "client/cli/cli_output.h"
#include "client/cli/cli_survey.h"

// The labelled lines of `cluster status`. Members with the same problem share a line.
void status_show_notes(const struct cluster_report *report, struct output *output);

#endif
