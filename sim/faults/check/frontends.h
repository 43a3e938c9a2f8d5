// SPDX-License-Identifier: Apache-2.0
// Chooses the front-end workload of a run from its knobs.
#ifndef SIM_FAULTS_CHECK_FRONTENDS_H
#define SIM_FAULTS_CHECK_FRONTENDS_H

#include "sim/faults/check/knobs.h"
#include "sim/faults/frontend/frontend.h"

// NULL if the clients of this run use the native API.
struct frontend *frontends_start(struct sim *sim, const struct knobs *knobs, uint64_t seed,
                                 struct verdict *verdict);

#endif
