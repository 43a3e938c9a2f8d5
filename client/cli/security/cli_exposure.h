// SPDX-License-Identifier: Apache-2.0
// quorate access check, and the warning that other commands share with it.
#ifndef CLIENT_CLI_SECURITY_CLI_EXPOSURE_H
#define CLIENT_CLI_SECURITY_CLI_EXPOSURE_H

#include "client/cli/cli_survey.h"

int command_access_check(struct cli *cli);

// Appends a sentence that names the members with an unauthenticated peer port and the fix, or
// nothing. With `only_if_on`, members count only while access is on.
void exposure_peer_warning(const struct cluster_report *cluster, bool only_if_on,
                           struct buffer *out);

#endif
