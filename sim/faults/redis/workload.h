// SPDX-License-Identifier: Apache-2.0
// The Redis workload of `quorate-sim check --set redis=CLIENTS`.
#ifndef SIM_FAULTS_REDIS_WORKLOAD_H
#define SIM_FAULTS_REDIS_WORKLOAD_H

#include "sim/faults/frontend/frontend.h"

extern const struct frontend_workload redis_workload;

#endif
