// SPDX-License-Identifier: Apache-2.0
// When keys end: EXPIRE, TTL and their like, and the times that other commands take.
#ifndef NODE_RESP_EXPIRY_H
#define NODE_RESP_EXPIRY_H

#include "node/resp/task.h"

// A duration, or a moment since 1970.
enum expiry_unit { EXPIRY_SECONDS, EXPIRY_MS, EXPIRY_AT_SECONDS, EXPIRY_AT_MS };

// Reads a positive time and makes it the expiry of the task. Answers with an error otherwise.
bool expiry_read(struct task *task, uint32_t at, enum expiry_unit unit);

// The unit that an option names: EX PX EXAT PXAT; -1: none.
int expiry_option(struct slice word);

void expiry_expire(struct task *task);
void expiry_pexpire(struct task *task);
void expiry_expireat(struct task *task);
void expiry_pexpireat(struct task *task);
void expiry_persist(struct task *task);
void expiry_ttl(struct task *task);
void expiry_pttl(struct task *task);
void expiry_expiretime(struct task *task);
void expiry_pexpiretime(struct task *task);
void expiry_getex(struct task *task);

#endif
