// SPDX-License-Identifier: Apache-2.0
// Checks that a healthy cluster runs scripts, watched blocks and conditional commands at every
// consistency level, and that they and their client's plain commands see each other's writes. The
// other clients keep one level, and most of them tolerate a refusal.
#ifndef SIM_FAULTS_REDIS_LIVENESS_H
#define SIM_FAULTS_REDIS_LIVENESS_H

#include "sim/faults/redis/run.h"

struct redis_liveness *redis_liveness_new(struct redis_run *run);
void redis_liveness_free(struct redis_liveness *self);

// Starts the client if the current phase is FRONTEND_HEALTHY.
void redis_liveness_start(struct redis_liveness *self);

#endif
