// SPDX-License-Identifier: Apache-2.0
// Commands that the program prints for the user to paste. Each must reach the same cluster, as the
// same user, as the command that printed it.
#ifndef CLIENT_CLI_CLI_SUGGEST_H
#define CLIENT_CLI_CLI_SUGGEST_H

struct cli;
struct session;

// Remembers the connection options of the running command. Call it before variables and defaults
// fill them in. `cli` must outlive the calls of suggest_command.
void suggest_init(const struct cli *cli);

// Passes those options on to the commands of a shell.
void suggest_share(struct session *session);

// Returns "quorate", the user's connection options and the words of `format`, which are a command,
// its operands and then its options. The only conversion is %s, which becomes one quoted word.
// A command on keys also gets the user's bucket and region. Otherwise the last option stays last,
// unless an operand begins with a dash. The text never contains a password, and is valid until the
// next command starts.
const char *suggest_command(const char *format, ...) __attribute__((format(printf, 1, 2)));

#endif
