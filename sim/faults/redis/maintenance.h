// SPDX-License-Identifier: Apache-2.0
// Checks that graceful restarts, joins, leaves and balancing change no result and fail no request.
// It runs a small cluster of its own without faults, and so it has no exemptions.
#ifndef SIM_FAULTS_REDIS_MAINTENANCE_H
#define SIM_FAULTS_REDIS_MAINTENANCE_H

#include "sim/faults/checker/verdict.h"

void maintenance_check(uint64_t seed, uint32_t changes, struct verdict *verdict);

// The same for nodes that step aside, rightly or not, and return, also at R=1 and W=1. From the
// sixth second of a fault, only the slow node may be named, and no request at another may wait for
// it.
void slow_nodes_check(uint64_t seed, uint32_t changes, struct verdict *verdict);

#endif
