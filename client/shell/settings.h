// SPDX-License-Identifier: Apache-2.0
// \set, \unset and \trace, and how the prompt shows their effect.
#ifndef CLIENT_SHELL_SETTINGS_H
#define CLIENT_SHELL_SETTINGS_H

#include "client/shell/shell.h"

extern const char *const setting_names[]; // ends with NULL

// These change nothing if they fail.
int settings_set(struct shell *shell, const struct words *words, struct buffer *said);
int settings_unset(struct shell *shell, const struct words *words, struct buffer *said);
int settings_trace(struct shell *shell, const struct words *words, struct buffer *said);

// Appends what differs from the defaults, such as " r=all strict".
void settings_describe(struct session_settings *settings, struct buffer *out);

#endif
