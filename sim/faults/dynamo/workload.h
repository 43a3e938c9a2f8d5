// SPDX-License-Identifier: Apache-2.0
// The DynamoDB workload of `quorate-sim check --set dynamo=CLIENTS`.
#ifndef SIM_FAULTS_DYNAMO_WORKLOAD_H
#define SIM_FAULTS_DYNAMO_WORKLOAD_H

#include "sim/faults/frontend/frontend.h"

extern const struct frontend_workload dynamo_workload;

#endif
