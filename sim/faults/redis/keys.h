// SPDX-License-Identifier: Apache-2.0
// Which command goes to which key. All clients share a few keys at a time. A key is retired after a
// few dozen writes, which keeps its history short, and receives only some of the verbs, which makes
// the races between those frequent.
#ifndef SIM_FAULTS_REDIS_KEYS_H
#define SIM_FAULTS_REDIS_KEYS_H

#include "sim/faults/redis/run.h"

// Sets the row and the keys of a random command on one or two keys. False: the run has used all its
// keys.
bool redis_keys_choose(struct redis_run *run, struct redis_command *out);

// A command on the whole database; with `only_lists`, KEYS.
const struct redis_row *redis_keys_choose_whole(struct redis_run *run, bool only_lists);

// The n-th read that reveals a key's final state; NULL: there are no more.
const struct redis_row *redis_keys_final_read(const struct redis_target *target, uint32_t n);

// Sets the hashes under which the incidents of the key and its elements are recorded.
void redis_keys_hash(struct redis_key *key, const struct incidents *incidents);

// Checks the histories of all keys.
void redis_keys_judge(struct redis_run *run);

#endif
