// SPDX-License-Identifier: Apache-2.0
// The private state of the removal of expired keys.
#ifndef NODE_CORE_EXPIRY_STATE_H
#define NODE_CORE_EXPIRY_STATE_H

#include "node/core/runtime/machine.h"

struct sweeper {
    uint64_t stepped_us, pause_us;
    uint64_t credit;     // records that writes have paid for, and the sweep has not yet examined
    uint64_t writes;     // of sweep_status, that have been credited
    uint64_t requests;   // that the node had served at the last upkeep
    bool is_idle;        // it had served hardly any since the upkeep before
    bool is_productive;  // the last step was worth its cost
    uint64_t on_time_us; // when the lag was last normal
    uint64_t warned_us;
};

struct expiry_state {
    struct table reaping; // the records whose groups are being read (reap.c)
    uint64_t reap_cost;   // of the current batch of reads (reap.c)
    struct sweeper sweeper;
};

#endif
