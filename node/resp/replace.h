// SPDX-License-Identifier: Apache-2.0
// SET and MSET: pairs of a key and a text, from the first argument on, are written whatever there
// was. The command keeps its arguments; the texts get the expiry of the task.
#ifndef NODE_RESP_REPLACE_H
#define NODE_RESP_REPLACE_H

#include "node/resp/task.h"

void replace_start(struct task *task);

// For one key, which holds a hash or a set.
void replace_other(struct task *task);

// Deletes the keys in the arguments in one commit and answers as DEL. If `width` is 2, each key
// gets the string after it instead. If one commit cannot do that, it only calls `otherwise`.
void replace_at_once(struct task *task, uint32_t width, void (*otherwise)(struct task *task));

#endif
