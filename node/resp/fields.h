// SPDX-License-Identifier: Apache-2.0
// Commands for hashes and sets: each field and each member is a record of its own.
#ifndef NODE_RESP_FIELDS_H
#define NODE_RESP_FIELDS_H

#include "node/resp/task.h"

void hash_hset(struct task *task);
void hash_hmset(struct task *task);
void hash_hget(struct task *task);
void hash_hmget(struct task *task);
void hash_hdel(struct task *task);
void hash_hgetall(struct task *task);
void hash_hkeys(struct task *task);
void hash_hvals(struct task *task);
void hash_hlen(struct task *task);
void hash_hexists(struct task *task);
void hash_hstrlen(struct task *task);
void hash_hincrby(struct task *task);

void set_sadd(struct task *task);
void set_srem(struct task *task);
void set_smembers(struct task *task);
void set_scard(struct task *task);
void set_sismember(struct task *task);
void set_smismember(struct task *task);
void set_sinter(struct task *task);
void set_sintercard(struct task *task);
void set_sunion(struct task *task);
void set_sdiff(struct task *task);

void pick_spop(struct task *task);
void pick_srandmember(struct task *task);
void pick_hrandfield(struct task *task);
void pick_zrandmember(struct task *task);

#endif
