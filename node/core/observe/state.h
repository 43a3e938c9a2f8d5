// SPDX-License-Identifier: Apache-2.0
// The state of this subsystem: node->observe.
#ifndef NODE_CORE_OBSERVE_STATE_H
#define NODE_CORE_OBSERVE_STATE_H

#include "node/core/runtime/machine.h"
#include "node/observe/figures.h"
#include "node/observe/slow_log.h"
#include "node/observe/trend.h"

// Copies of a latency histogram from the start of the trend's current and previous intervals.
struct latency_marks {
    struct histogram current, previous;
};

struct observe_state {
    uint64_t client_requests;
    struct latency_marks gets, puts;
    struct sibling_counts siblings;
    struct trend trend;
    struct slow_log slow;
    struct traffic traffic;
    struct table failures; // by member
    uint64_t cut_off_us;   // when this node last may have been cut off
    bool may_be_isolated;  // see node_set_isolated
};

void failures_upkeep(struct node *node);
void failures_done(struct node *node);

// The node's `on_slow` (slow.c).
const struct reply *slow_record(struct node *node, const struct origin *origin,
                                const struct reply *reply);

#endif
