// SPDX-License-Identifier: Apache-2.0
// The load of the export on a consistent-hashing ring with the same members, weights and zones.
#ifndef SIM_STUDY_FORECAST_RING_H
#define SIM_STUDY_FORECAST_RING_H

#include "sim/study/forecast/load.h"

enum { RING_TOKENS = 128 }; // of a member with the default weight

// Replaces the operations of the load; the seed selects the tokens. False if there can be no such
// ring, for example because a region has fewer members than replicas.
bool ring_load(struct load *load, uint64_t seed);

#endif
