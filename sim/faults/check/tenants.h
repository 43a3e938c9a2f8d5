// SPDX-License-Identifier: Apache-2.0
// A run with the knob `tenants`: buckets compete for slow nodes, and exceed their quotas.
#ifndef SIM_FAULTS_CHECK_TENANTS_H
#define SIM_FAULTS_CHECK_TENANTS_H

#include "sim/faults/check/trial.h"

void tenants_run(const struct trial *trial, const struct knobs *knobs, struct trial_result *out);

#endif
