// SPDX-License-Identifier: Apache-2.0
// Applications that use the C library, and a checker of its contract (client/failures.md).
#ifndef SIM_FAULTS_NATIVE_LIBRARY_H
#define SIM_FAULTS_NATIVE_LIBRARY_H

#include "sim/faults/frontend/frontend.h"

// S21, during the faults: no write applies twice, or although its call said that nothing was
// written. Replies count their fallback nodes correctly, and calls end by their deadlines.
extern const struct frontend_workload library_workload;

// S21, on a converged and fast cluster: in a partition, a client uses the side with a majority of
// the key's owners. It stops using a paused node, and returns to it afterwards. Puts of one key
// that start on one connection keep their order, even if the node declines some of them. Calls
// that start together keep the same rules.
void library_check_choices(struct frontend *list);

#endif
