// SPDX-License-Identifier: Apache-2.0
// With the knob `inspectors`, tools send every read-only method to random nodes during the faults,
// while nodes keep returning and catching up. These include the tools' scans of all buckets.
//
// Any request may be refused. No request may crash a node, and every entry of a listing must have
// a name (S2).
#ifndef SIM_FAULTS_NATIVE_INSPECTORS_H
#define SIM_FAULTS_NATIVE_INSPECTORS_H

#include "sim/faults/frontend/frontend.h"

extern const struct frontend_workload inspectors_workload;

#endif
