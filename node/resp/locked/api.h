// SPDX-License-Identifier: Apache-2.0
// Runs a block under the locks of its keys, if it cannot run as one program.
#ifndef NODE_RESP_LOCKED_API_H
#define NODE_RESP_LOCKED_API_H

#include "node/resp/lock.h"

void locked_block_start(struct task *task);

// Serves as submission.declined (script/submit.h). The commands then run one by one.
void locked_block_declined(struct task *task, struct key_list submitted);

// While session->block is set, each task passes through these before it starts and after it ends.
void block_enter(struct task *task);
void block_collect(struct task *task);
void block_free(struct session *session);

#endif
