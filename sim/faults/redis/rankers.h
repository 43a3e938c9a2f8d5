// SPDX-License-Identifier: Apache-2.0
// The workload of sorted sets. Clients share one small set of database 1 at a time, at strict
// quorums and through any node. Some commands run in scripts or blocks. board.h has the checker.
#ifndef SIM_FAULTS_REDIS_RANKERS_H
#define SIM_FAULTS_REDIS_RANKERS_H

#include "sim/faults/redis/run.h"

struct redis_rankers *redis_rankers_new(struct redis_run *run);
void redis_rankers_free(struct redis_rankers *all);

// Starts the clients for the current phase.
void redis_rankers_start(struct redis_rankers *all);
void redis_rankers_judge(const struct redis_rankers *all);

#endif
