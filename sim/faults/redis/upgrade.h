// SPDX-License-Identifier: Apache-2.0
// Checks an upgrade by a full stop, on a small cluster of its own. A minority must serve plain
// requests and stay unfinalized. A bare majority must finalize, even if its members crash
// meanwhile, and the other members must follow. No write may be lost, and there are no exemptions.
#ifndef SIM_FAULTS_REDIS_UPGRADE_H
#define SIM_FAULTS_REDIS_UPGRADE_H

#include "sim/faults/checker/verdict.h"

bool upgrade_check(uint64_t seed, struct verdict *verdict); // returns whether it has passed

#endif
