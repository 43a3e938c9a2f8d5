// SPDX-License-Identifier: Apache-2.0
// The peer links that are down, as cluster status shows them.
#ifndef CLIENT_CLI_CLUSTER_CLI_LINKS_H
#define CLIENT_CLI_CLUSTER_CLI_LINKS_H

#include "client/cli/cli_survey.h"

// A line for each member that others cannot reach and each reason; failed members come first.
void links_text(const struct cluster_report *report, struct output *output);

#endif
