// SPDX-License-Identifier: Apache-2.0
// Checks that a replica's page by index equals its page by a full read, at the same instant.
#ifndef SIM_FAULTS_DYNAMO_PAGES_H
#define SIM_FAULTS_DYNAMO_PAGES_H

#include "sim/faults/frontend/frontend.h"

// Compares one random page of a running process. Call it from a timer of that process.
void pages_compare(const struct frontend_setup *setup, uint32_t node, struct rng *rng);

#endif
