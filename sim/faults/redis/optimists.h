// SPDX-License-Identifier: Apache-2.0
// The workload and checker of WATCH. Clients increment keys of database 1 by optimistic locking:
// they watch a key, read it, and write the next number in a block.
//
//   - No two acknowledged increments start from the same number.
//   - The final number counts each acknowledged increment, and none that got nil or was refused.
//   - A block with an unrelated key fails.
//   - On a healthy cluster, EXEC answers nil only if another write overlapped the attempt.
//
// Strings are checked under all faults. Hashes, and races with plain increments, rely on the key's
// lock, so they run only on a healthy cluster.
#ifndef SIM_FAULTS_REDIS_OPTIMISTS_H
#define SIM_FAULTS_REDIS_OPTIMISTS_H

#include "sim/faults/redis/run.h"

struct redis_optimists *redis_optimists_new(struct redis_run *run);
void redis_optimists_free(struct redis_optimists *all);

// Starts the attempts of the current phase, or the final reads and the check.
void redis_optimists_start(struct redis_optimists *all);

#endif
