// SPDX-License-Identifier: Apache-2.0
// quorate secrets: creates everything that the setting `secrets` needs.
#ifndef CLIENT_CLI_SECURITY_CLI_SECRETS_H
#define CLIENT_CLI_SECURITY_CLI_SECRETS_H

#include "client/cli/cli_options.h"

extern const struct option_table secrets_table;

int command_secrets(struct cli *cli);

#endif
