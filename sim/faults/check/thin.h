// SPDX-License-Identifier: Apache-2.0
// L8: catch-up over slow links. In a cluster of its own, some nodes miss writes and then fetch them
// by anti-entropy, full transfers or hinted handoff. They must finish at about the speed of the
// links, without sending much twice and without being reported as stalled.
#ifndef SIM_FAULTS_CHECK_THIN_H
#define SIM_FAULTS_CHECK_THIN_H

#include "sim/faults/checker/verdict.h"

void thin_check(uint64_t seed, uint64_t bytes_per_s, struct verdict *verdict);

#endif
