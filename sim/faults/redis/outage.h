// SPDX-License-Identifier: Apache-2.0
// Checks that a node which returns to a long backlog does no harm. Requests at the other nodes must
// succeed, atomically and with the right results, and the node must lead again under steady writes.
// The check runs a small cluster of its own with small limits, and has no exemptions.
#ifndef SIM_FAULTS_REDIS_OUTAGE_H
#define SIM_FAULTS_REDIS_OUTAGE_H

#include "sim/faults/checker/verdict.h"

void outage_check(uint64_t seed, struct verdict *verdict);

#endif
