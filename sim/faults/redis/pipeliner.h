// SPDX-License-Identifier: Apache-2.0
// The workload and checker of pipelined programs. In each trial, a client sends one pipeline of
// commands, scripts and blocks on two new keys of database 1. The first appends "a" to its key, the
// second "b", and so on, and some only read the length. Under all faults, in the final values:
//
//   - The letters are in ascending order, and none is repeated.
//   - An acknowledged letter is where its reply has placed it, and a refused one is absent.
//   - A read has seen the acknowledged letters before it, and no later one.
#ifndef SIM_FAULTS_REDIS_PIPELINER_H
#define SIM_FAULTS_REDIS_PIPELINER_H

#include "sim/faults/redis/run.h"

struct redis_pipeliner *redis_pipeliner_new(struct redis_run *run);
void redis_pipeliner_free(struct redis_pipeliner *self);

// Starts the trials of the current phase, or the final reads and the check.
void redis_pipeliner_start(struct redis_pipeliner *self);

#endif
