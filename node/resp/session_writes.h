// SPDX-License-Identifier: Apache-2.0
// The keys that Redis commands write. Each function appends a struct written_key for every key.
#ifndef NODE_RESP_SESSION_WRITES_H
#define NODE_RESP_SESSION_WRITES_H

#include "node/resp/session.h"

// Of the command that has just been parsed, or for EXEC of its block. Returns whether it writes,
// which a script can do without naming a key. Only this function names fields and members.
bool session_next_writes(const struct session *session, const struct command *command,
                         struct buffer *out);

// Of the commands and blocks that have been taken and have not ended, apart from flushes.
void session_running_writes(const struct session *session, struct buffer *out);

// Stores the keys of the command that has just been parsed, whose task can outlive its arguments.
void task_keep_written(struct task *task);

#endif
