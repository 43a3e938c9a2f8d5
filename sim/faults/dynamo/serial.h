// SPDX-License-Identifier: Apache-2.0
// Checks that the writes, conditions and transactions on all items fit into one order that respects
// real time (strict serializability). It derives what must precede what, and reports a cycle. Every
// derived edge is necessary, so a finding is certain. The check does not search among the orders
// that remain possible.
#ifndef SIM_FAULTS_DYNAMO_SERIAL_H
#define SIM_FAULTS_DYNAMO_SERIAL_H

#include "sim/faults/dynamo/model.h"

// The accesses must have been found consistent with the writes that they saw (model.c).
void serial_check(const struct model *model);

#endif
