// SPDX-License-Identifier: Apache-2.0
// Changes users on both sides of partitions, and checks that a removed user stays removed.
#ifndef SIM_FAULTS_CHECK_REVOCATIONS_H
#define SIM_FAULTS_CHECK_REVOCATIONS_H

#include "base/rng.h"
#include "sim/cluster/world/sim.h"
#include "sim/faults/checker/verdict.h"

struct revocations {
    struct sim *sim;
    struct rng *rng;
    struct verdict *verdict;
    uint32_t members; // the first hosts, which are all up
    const char *admin;
    int *err; // where sim_calls.local_reply puts the result of a request
};

void revocations_run(const struct revocations *run);

#endif
