// SPDX-License-Identifier: Apache-2.0
// Completion with Tab, from the tables of commands and options and from the cluster.
#ifndef CLIENT_SHELL_COMPLETE_H
#define CLIENT_SHELL_COMPLETE_H

#include "client/shell/shell.h"

// The console's `complete`, with the shell as its data.
bool complete_line(void *data, const char *typed, struct buffer *out);

// Notes the buckets that a line names. The cluster does not list an empty bucket, nor any bucket to
// a user who may read only some.
void complete_note(struct shell *shell, const struct words *words);

#endif
