// SPDX-License-Identifier: Apache-2.0
// Lua scripts and MULTI blocks on one key: what the rest of the Redis front end calls.
#ifndef NODE_RESP_SCRIPT_API_H
#define NODE_RESP_SCRIPT_API_H

#include "node/resp/task.h"

void script_eval(struct task *task);    // EVAL and EVAL_RO
void script_evalsha(struct task *task); // EVALSHA and EVALSHA_RO
void script_command(struct task *task); // SCRIPT

// Frees the node's script cache.
void scripts_done(struct sessions *all);

// Whether the commands that are queued after MULTI all name the same key and can run atomically.
bool block_is_atomic(struct session *session);

// Begins the answer of a block whose commands run one by one, after which no quota refuses them.
// If a quota refuses the block, it answers with that error and skips the commands.
void block_admit(struct task *task);

// Runs the queued commands and answers for EXEC. If a block without WATCH exceeds a limit, it only
// begins the answer, and the session runs the commands one by one.
extern const struct command command_block;

// ---- WATCH --------------------------------------------------------------------------------------

void watched_watch(struct task *task);
void watched_unwatch(struct task *task);
void watched_key_forget(struct session *session);

// Starts the task and returns true if it only reads the watched key.
bool watched_read_start(struct task *task);

// Whether a session that watches a key may queue the command. If not, command_unwatchable runs.
bool watched_block_accepts(const struct session *session, const struct command *command,
                           const struct resp_args *args);
extern const struct command command_unwatchable;

#endif
