// SPDX-License-Identifier: Apache-2.0
// A minority renews strings in a partition that outlasts their old deadlines, in a cluster of its
// own. Afterwards each must have its new deadline, unless the majority has removed or replaced it.
#ifndef SIM_FAULTS_REDIS_HIDDEN_RENEWAL_H
#define SIM_FAULTS_REDIS_HIDDEN_RENEWAL_H

#include "sim/faults/checker/verdict.h"

void hidden_renewal_check(uint64_t seed, struct verdict *verdict);

#endif
