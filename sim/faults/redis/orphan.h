// SPDX-License-Identifier: Apache-2.0
// Crashes a leader whose commit some owners have accepted, in a cluster of its own. The client then
// removes the key, which must stay absent when the commit is recovered.
#ifndef SIM_FAULTS_REDIS_ORPHAN_H
#define SIM_FAULTS_REDIS_ORPHAN_H

#include "sim/faults/checker/verdict.h"

void orphan_check(uint64_t seed, struct verdict *verdict);

#endif
