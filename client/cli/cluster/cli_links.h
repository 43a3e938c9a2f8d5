// SPDX-License-Identifier: Apache-2.0
// The peer links that are down, as cluster status shows them.
#ifndef CLIENT_CLI_CLUSTER_CLI_LINKS_H
#define CLIENT_CLI_CLUSTER_CLI_LINKS_H

#include "client/cli/cli_survey.h"

// A line for each member that others cannot reach and each reason; failed members come first.
void links_text(const struct cluster_report *report, struct output *output);

// Appends the names of the members that failed or are cut off, except `row`; false: there is none.
bool links_add_failed(const struct cluster_report *report, const struct cluster_member *row,
                      struct buffer *out);

#endif
