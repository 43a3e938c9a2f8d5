// SPDX-License-Identifier: Apache-2.0
// A run in which the nodes form their cluster by themselves, under faults.
#ifndef SIM_FAULTS_CHECK_BOOTSTRAP_H
#define SIM_FAULTS_CHECK_BOOTSTRAP_H

#include "sim/faults/check/trial.h"

// The knobs set the number of founders, the disks and the network. The faults follow the seed.
void bootstrap_run(const struct trial *trial, const struct knobs *knobs, struct trial_result *out);

#endif
