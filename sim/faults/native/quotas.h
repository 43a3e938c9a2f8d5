// SPDX-License-Identifier: Apache-2.0
// With the knob `quotas`, an operator keeps changing the default quotas during the faults. The
// other checkers then verify that a refused command has had no effect.
#ifndef SIM_FAULTS_NATIVE_QUOTAS_H
#define SIM_FAULTS_NATIVE_QUOTAS_H

#include "sim/faults/frontend/frontend.h"

// It must be the first of the front ends, because it lifts the quotas before each later phase.
extern const struct frontend_workload quotas_workload;

#endif
