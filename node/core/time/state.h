// SPDX-License-Identifier: Apache-2.0
// The private state of cluster time.
#ifndef NODE_CORE_TIME_STATE_H
#define NODE_CORE_TIME_STATE_H

#include "node/core/runtime/machine.h"
#include "node/core/time/wall.h"

struct time_state {
    struct wall wall;            // the members' clocks (clocks.c)
    uint64_t clock_ms;           // what our own wall clock shows: for the others, for nothing here
    uint32_t clock_part_us;      // microseconds past clock_ms
    uint64_t read_us;            // the monotonic time of that reading
    uint64_t mark_ms;            // as the disk has it
    uint64_t mark_due_us;        // when it may be written
    uint64_t clocks_due_us;      // when they are looked at
    uint64_t clocks_patience_us; // until when writes wait for the first answers
    bool clocks_parked;          // some do
    struct wait_queue writes;    // those that do
    bool clock_far;              // ours was far off at the last look
    bool clock_off;              // logged that it is
    bool expiry_stopped;         // logged that nothing expires because of ours
    bool clock_heard;            // in this step, a node has reported its clock
};

#endif
