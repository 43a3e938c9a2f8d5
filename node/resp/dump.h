// SPDX-License-Identifier: Apache-2.0
// DUMP and RESTORE, with which cluster clients rename a key across slots. See payload.h.
#ifndef NODE_RESP_DUMP_H
#define NODE_RESP_DUMP_H

#include "node/resp/task.h"

void dump_start(struct task *task);
void dump_restore(struct task *task);

#endif
