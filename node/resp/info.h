// SPDX-License-Identifier: Apache-2.0
// INFO, ROLE, SLOWLOG, and WAIT, which reports how widely the connection's writes are replicated.
#ifndef NODE_RESP_INFO_H
#define NODE_RESP_INFO_H

#include "node/resp/task.h"

#define REDIS_VERSION        "7.0.15" // whose documentation the commands follow
#define REDIS_VERSION_NUMBER 0x07000f

void info_info(struct task *task);
void info_role(struct task *task);
void info_slowlog(struct task *task);
void info_wait(struct task *task);

#endif
