// SPDX-License-Identifier: Apache-2.0
// The history of a terminal, and which lines it must not store.
#ifndef CLIENT_SHELL_HISTORY_H
#define CLIENT_SHELL_HISTORY_H

#include "client/shell/words.h"

// Loads the history into the console. Returns its file, open for appending, or -1 if there is none.
int history_open(void);
void history_append(int file, const char *line);

// No command takes a secret as an argument, but users try the ways that other tools accept.
bool history_may_hold_secret(const struct words *words);

#endif
