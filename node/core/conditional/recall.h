// SPDX-License-Identifier: Apache-2.0
// Saves the read round of a write whose client has just read or written the key under a lock.
//
// The leader remembers the key's version until it decides another write of the key. That version is
// therefore still the latest, unless a newer term has begun; and then no majority accepts the
// write. Only that vote confirms the term, so a refusal is never based on a remembered version.
// Plain writes bypass the leader, so this is only for buckets that lock records, whose front end
// sends none.
#ifndef NODE_CORE_CONDITIONAL_RECALL_H
#define NODE_CORE_CONDITIONAL_RECALL_H

#include "node/core/conditional/task.h"

// The task begins to read, or to have its write accepted. No other write of its key is open.
void recall_begin(struct node *node, const struct task *task);

// It has found or left these versions. They are remembered unless another task has begun since.
void recall_end(struct node *node, const struct task *task, const struct version *versions,
                uint32_t count);

// Gives this node's replica of the key, if it has the version that is remembered for the task.
bool recall_find(struct node *node, const struct task *task, struct object *out);

#endif
