// SPDX-License-Identifier: Apache-2.0
// The workload and checker of plain commits. In each trial, a client fills new keys of database 1
// with one command, and changes all their entries with another, through any node. Nothing else
// writes those keys, so a torn command stays torn. After the replicas have converged:
//
//   - The keys have all entries of each command or none, whatever its outcome was.
//   - A change of type has not deleted the old value without writing the new one.
//   - A command that was refused has had no effect.
#ifndef SIM_FAULTS_REDIS_COMMITTERS_H
#define SIM_FAULTS_REDIS_COMMITTERS_H

#include "sim/faults/redis/run.h"

struct redis_committers *redis_committers_new(struct redis_run *run);
void redis_committers_free(struct redis_committers *all);

// Starts the clients for the current phase.
void redis_committers_start(struct redis_committers *all);

#endif
