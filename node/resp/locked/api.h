// SPDX-License-Identifier: Apache-2.0
// Runs a block at the client's node, under the locks of its keys, if it cannot run as a program.
#ifndef NODE_RESP_LOCKED_API_H
#define NODE_RESP_LOCKED_API_H

#include "node/resp/lock.h"

// Serves as submission.declined (script/submit.h).
void locked_block(struct task *task, struct key_list submitted);

// While session->block is set, each task passes through these before it starts and after it ends.
void block_enter(struct task *task);
void block_collect(struct task *task);
void block_free(struct session *session);

#endif
