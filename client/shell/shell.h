// SPDX-License-Identifier: Apache-2.0
// `quorate shell`: a prompt for all commands of quorate. Its own commands begin with a backslash.
// The demo embeds it and adds more of those.
#ifndef CLIENT_SHELL_SHELL_H
#define CLIENT_SHELL_SHELL_H

#include "client/cli/cli_run.h"
#include "client/cli/cli_session.h"
#include "client/shell/console.h"
#include "client/shell/words.h"

struct shell;

struct own_word {
    const char *name, *arguments, *text;
    const char *hint; // what to try next, told once
    int (*run)(struct shell *shell, const struct words *words, struct buffer *said);
    int arguments_min, arguments_max;
};

// What the demo adds.
struct shell_host {
    const struct own_word *words; // the last has no name
    void (*before_line)(struct shell *shell);
    void (*endpoints)(struct shell *shell, struct buffer *out); // appends them, with a NUL
};

struct shell {
    struct cli *cli; // how to connect
    struct events *events;
    const struct shell_host *host; // may be NULL
    struct session *session;
    struct console console;
    struct shared_clients clients;    // of a script
    struct buffer line;               // with the lines that continue its quote
    const struct own_word *words[32]; // the host's and the shell's; ends with NULL
    char name[16];                    // begins the prompt
    struct buffer buckets;            // that recent commands have named, each with a NUL
    int history;                      // a file, or -1
    unsigned hinted;                  // own words whose hint was shown
    bool over;
};

int command_shell(struct cli *cli);

// Makes the session. The first three fields are set, and the others zero. ERR_IO: `why` says why.
int shell_init(struct shell *shell, struct buffer *why);

// Runs lines until the input ends. Returns 0 on a terminal. A script ends at its first failure, and
// this returns that exit code.
int shell_run(struct shell *shell);

// Runs a command of quorate, and returns its exit code. `arguments` begin with a name for the
// program. An internal command prints nothing and runs outside the session.
int shell_command(struct shell *shell, const char *const *arguments, bool is_internal);

#endif
