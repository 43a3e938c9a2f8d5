// SPDX-License-Identifier: Apache-2.0
// Clients that stay with one node, retry a write whose outcome is unknown, and then write again.
#ifndef SIM_FAULTS_NATIVE_RETRIERS_H
#define SIM_FAULTS_NATIVE_RETRIERS_H

#include "sim/faults/frontend/frontend.h"

// S19: the last write of each key must be what the final read finds.
extern const struct frontend_workload retriers_workload;

struct retriers_limits {
    uint64_t write_us, read_us; // from the first attempt to the success
};

// L4: the retriers in the list of front ends use all nodes but `silent` for some seconds, and none
// may wait for longer than its limit.
void retriers_check_waits(struct frontend *list, uint32_t silent, struct retriers_limits limits);

#endif
