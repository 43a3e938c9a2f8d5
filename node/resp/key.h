// SPDX-License-Identifier: Apache-2.0
// Commands for keys of any kind.
#ifndef NODE_RESP_KEY_H
#define NODE_RESP_KEY_H

#include "node/resp/task.h"

void key_exists(struct task *task);
void key_type(struct task *task);
void key_del(struct task *task);
void key_delete_one(struct task *task); // the key in the first argument

// "string", "hash", "set", "zset" or "none", of gathered_kind.
const char *key_type_name(int kind);

// MEMORY USAGE: an estimate of the bytes that one replica stores for a key, before compression.
void key_memory(struct task *task);

#endif
