// SPDX-License-Identifier: Apache-2.0
// Passwords, from wherever they do not show: never from the command line.
#ifndef CLIENT_CLI_CLI_PASSWORD_H
#define CLIENT_CLI_CLI_PASSWORD_H

#include "client/cli/cli_options.h"

// Of the user who runs a command: from --password-file, QUORATE_PASSWORD_FILE or QUORATE_PASSWORD,
// else typed at the terminal. Ends the program when there is none of these.
void password_of_user(struct cli *cli, struct buffer *out);

// Whether that password has this hash.
bool password_matches(struct cli *cli, struct slice hash);

// A new one for `user`: typed twice at the terminal, else the first line of standard input. False:
// it has complained.
bool password_new(const char *user, struct buffer *out);

#endif
