// SPDX-License-Identifier: Apache-2.0
// A client that sends several requests for one key without waiting for their replies.
#ifndef SIM_FAULTS_NATIVE_PIPELINES_H
#define SIM_FAULTS_NATIVE_PIPELINES_H

#include "sim/faults/frontend/frontend.h"

// S6: on a healthy cluster, no request overtakes an earlier plain write of its connection and key.
extern const struct frontend_workload pipelines_workload;

#endif
