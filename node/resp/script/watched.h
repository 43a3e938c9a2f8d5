// SPDX-License-Identifier: Apache-2.0
// The part of WATCH that EXEC needs. The commands are in api.h.
#ifndef NODE_RESP_SCRIPT_WATCHED_H
#define NODE_RESP_SCRIPT_WATCHED_H

#include "node/resp/script/atomic.h"
#include "node/resp/script/submit.h"

// Runs the queued commands with `block` if the watched keys are unchanged, and answers nil
// otherwise. `list` has the keys of those commands.
void watched_block_start(struct task *task, struct key_list list, atomic_run *block);

// Adds the watched keys to the submission of a block. Returns false if the block cannot run.
bool watched_block_describe(struct task *task, struct submission *submission);

#endif
