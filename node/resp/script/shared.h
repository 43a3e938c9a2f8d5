// SPDX-License-Identifier: Apache-2.0
// SCRIPT LOAD also stores a script in the cluster, because EVALSHA may reach another node.
#ifndef NODE_RESP_SCRIPT_SHARED_H
#define NODE_RESP_SCRIPT_SHARED_H

#include "node/resp/script/cache.h"
#include "node/resp/task.h"

// Adds to this node's cache those of the scripts that it lacks and the cluster has, and calls
// `then`. The task keeps its state. A failed read finds nothing.
void shared_fetch(struct task *task, const struct slice *digests, uint32_t count,
                  void (*then)(struct task *task));

// Stores the script in the task's last argument, and answers with its digest. A failed write is
// ignored: other nodes then answer NOSCRIPT, and clients load the script again.
void shared_store(struct task *task);

// Deletes the user's scripts, and answers.
void shared_flush(struct task *task);

#endif
