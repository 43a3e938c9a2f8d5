// SPDX-License-Identifier: Apache-2.0
// The workload and checker of RENAME and RENAMENX, in rounds on fresh keys of database 1. Either
// one client renames a key while another adds to it, or several clients race RENAMENX onto one
// target. Clients retry after an error, as client libraries do. At the end all keys are read:
//
//   - every entry is under its old or its new name, whatever failed and was retried;
//   - after refusals only, nothing has changed;
//   - after a success, the target holds exactly the source;
//   - RENAMENX has exactly one winner on a healthy cluster, and for strings never more than one.
#ifndef SIM_FAULTS_REDIS_RENAMES_H
#define SIM_FAULTS_REDIS_RENAMES_H

#include "sim/faults/redis/run.h"

struct redis_renames *redis_renames_new(struct redis_run *run);
void redis_renames_free(struct redis_renames *renames);

// Starts the rounds of the current phase, or the final reads and the check.
void redis_renames_start(struct redis_renames *renames);

#endif
