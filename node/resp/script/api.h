// SPDX-License-Identifier: Apache-2.0
// Lua scripts and MULTI blocks: what the rest of the Redis front end calls.
#ifndef NODE_RESP_SCRIPT_API_H
#define NODE_RESP_SCRIPT_API_H

#include "node/resp/task.h"

void script_eval(struct task *task);    // EVAL and EVAL_RO
void script_evalsha(struct task *task); // EVALSHA and EVALSHA_RO
void script_command(struct task *task); // SCRIPT

// The memory of the prepared Lua states, which are kept until the process ends.
enum { SCRIPTS_STATE_BYTES_MAX = 5 << 20 };
size_t scripts_state_bytes(void);

// Frees the node's script cache.
void scripts_done(struct sessions *all);

// Answers for EXEC. It may only begin the answer and leave the queued commands to the session,
// which then runs what block_command returns for each.
extern const struct command command_block;
const struct command *block_command(const struct session *session, const struct command *queued);

// ---- WATCH --------------------------------------------------------------------------------------

void watched_watch(struct task *task);
void watched_unwatch(struct task *task);
void watched_key_forget(struct session *session);

// Starts the task and returns true if it only reads watched keys.
bool watched_read_start(struct task *task);

// Whether a session that watches a key may queue the command. If not, command_unwatchable runs.
bool watched_block_accepts(const struct session *session, const struct command *command,
                           const struct resp_args *args);
extern const struct command command_unwatchable;

// ---- pipelines ----------------------------------------------------------------------------------

// Whether the command that has just been parsed should be held, to share a request with others.
bool pipeline_takes(const struct session *session, const struct command *command, bool must_wait);
void pipeline_hold(struct task *task);

// Holds the task of an EXEC and gives it the queued commands, if they can be a part of a chain.
bool pipeline_hold_block(struct task *task);

// The number of commands in the oldest block of a session that has tasks.
uint32_t pipeline_queued_count(const struct session *session);

// The commands of a block that is held or in a chain. Empty for any other task.
struct slice pipeline_queued(const struct task *task);

// Starts the held tasks whose turn has come.
void pipeline_advance(struct session *session);

// Takes the reply to the chain that begins with this task.
void pipeline_reply(struct task *head, const struct reply *reply);

// ---- programs -----------------------------------------------------------------------------------

struct execution;

// Starts a command with COMMAND_ADDS or COMMAND_DERIVES as a program, or returns false.
bool submit_command(struct task *task);

// Sends a declined command to the leader again, at any level and with no step-by-step alternative.
void submit_conditional(struct task *task);

// Runs a command that only reads its one key as a program, or else continues with `declined`.
void submit_read(struct task *task, void (*declined)(struct task *task));

// Whether the task waits for the result of a program.
bool submit_is_pending(const struct task *task);

// For node_settings.execute. Without `cpu_us`, only their steps limit scripts.
void executor_run(struct execution *execution, uint64_t (*cpu_us)(void));

#endif
