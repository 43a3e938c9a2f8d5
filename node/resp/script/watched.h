// SPDX-License-Identifier: Apache-2.0
// The part of WATCH that EXEC needs. The commands are in api.h.
#ifndef NODE_RESP_SCRIPT_WATCHED_H
#define NODE_RESP_SCRIPT_WATCHED_H

#include "node/resp/script/atomic.h"

// Runs the queued commands with `block` if the watched key is unchanged, and answers nil otherwise.
void watched_block_start(struct task *task, atomic_run *block);

#endif
