// SPDX-License-Identifier: Apache-2.0
// The commands for sorted sets.
#ifndef NODE_RESP_SORTED_API_H
#define NODE_RESP_SORTED_API_H

#include "node/resp/task.h"

void sorted_zadd(struct task *task);
void sorted_zincrby(struct task *task);
void sorted_zrem(struct task *task);
void sorted_zscore(struct task *task);
void sorted_zmscore(struct task *task);
void sorted_zcard(struct task *task);
void sorted_zmpop(struct task *task);
void sorted_range(struct task *task); // lists, counts or removes a range
void sorted_pop(struct task *task);   // ZPOPMIN, ZPOPMAX
void sorted_rank(struct task *task);  // ZRANK, ZREVRANK

// Whether a command that has not started is a ZADD with the option INCR.
bool sorted_zadd_increments(const struct task *task);

#endif
