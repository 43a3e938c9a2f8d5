// SPDX-License-Identifier: Apache-2.0
// The workload and checker of the expiry of whole sets and hashes. A client
// fills a key of database 1, and then renews it, adds to it and reads it around its deadlines, at
// strict quorums and through any node.
//
//   - A read shows all of the first members or none, even after a renewal with an unknown outcome.
//   - It shows them until the deadline of the last acknowledged renewal.
//   - That includes a member which is rewritten at a weak level, and so may miss a renewal.
//   - They do not return after that deadline, even if the key is created and renewed again.
#ifndef SIM_FAULTS_REDIS_RENEWERS_H
#define SIM_FAULTS_REDIS_RENEWERS_H

#include "sim/faults/redis/run.h"

struct redis_renewers *redis_renewers_new(struct redis_run *run);
void redis_renewers_free(struct redis_renewers *all);

// Starts the clients for the current phase.
void redis_renewers_start(struct redis_renewers *all);

#endif
