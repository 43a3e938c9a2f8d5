// SPDX-License-Identifier: Apache-2.0
// Checks that graceful restarts, joins, leaves and balancing change no result and fail no request.
// It runs a small cluster of its own without faults, and so it has no exemptions.
#ifndef SIM_FAULTS_REDIS_MAINTENANCE_H
#define SIM_FAULTS_REDIS_MAINTENANCE_H

#include "sim/faults/checker/verdict.h"

void maintenance_check(uint64_t seed, uint32_t changes, struct verdict *verdict);

#endif
