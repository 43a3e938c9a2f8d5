// SPDX-License-Identifier: Apache-2.0
// Lets a Redis program read without a term while stalled disks keep one from beginning.
#ifndef NODE_CORE_CONDITIONAL_TERMLESS_H
#define NODE_CORE_CONDITIONAL_TERMLESS_H

#include "node/core/conditional/task.h"

// Sets the timer of a program that could do without its term. termless_task_look handles it.
void termless_watch(struct node *node, struct task *task);
void termless_task_look(struct node *node, struct op *op);

// Runs a program that has come again with RETRY_WITHOUT_TERM.
void termless_start(struct node *node, struct task *task);

#endif
