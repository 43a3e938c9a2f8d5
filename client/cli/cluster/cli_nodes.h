// SPDX-License-Identifier: Apache-2.0
// Shows a node that runs several processes as one. Its processes get rows of their own only while
// they differ, such as when one is down or is about to leave.
#ifndef CLIENT_CLI_CLUSTER_CLI_NODES_H
#define CLIENT_CLI_CLUSTER_CLI_NODES_H

#include "client/cli/cli_survey.h"

// How many nodes the members belong to.
uint32_t nodes_count(const struct quorate_member *members, size_t count, bool only_owners);

// The row to show in place of `row`, with the figures of all processes added up. Returns how many
// processes it stands for; 0: another row stands for this one.
uint32_t nodes_merge_row(const struct cluster_report *report, const struct cluster_member *row,
                         struct cluster_member *out);

// The same for a member of a plan.
uint32_t nodes_merge_share(const struct quorate_record *record, const struct quorate_share *share,
                           struct quorate_share *out);

// Appends a warning if one node has at least half of the members because of its processes.
void nodes_warn(const struct quorate_record *record, struct buffer *out);

#endif
