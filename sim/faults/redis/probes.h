// SPDX-License-Identifier: Apache-2.0
// Checks of one client on an idle cluster whose wall clocks agree. They have no exemptions.
//
//   - Pipelined blocks on different keys run in order.
//   - While a node is stopped, a script at `all` succeeds if the plain command that it calls does.
#ifndef SIM_FAULTS_REDIS_PROBES_H
#define SIM_FAULTS_REDIS_PROBES_H

#include "sim/faults/redis/cluster.h"

// The simulation must not continue afterwards.
void probes_check(struct redis_cluster *cluster, struct rng *rng, struct verdict *verdict);

#endif
