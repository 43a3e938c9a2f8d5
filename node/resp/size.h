// SPDX-License-Identifier: Apache-2.0
// HLEN, SCARD and ZCARD.
#ifndef NODE_RESP_SIZE_H
#define NODE_RESP_SIZE_H

#include "node/resp/task.h"

// How many fields or members the key in the first argument has. The command keeps its arguments.
void size_start(struct task *task, enum group_kind kind);

// Counts the records of task->kind into task->number, and calls `then` instead of answering.
void size_count(struct task *task, void (*then)(struct task *task));

#endif
