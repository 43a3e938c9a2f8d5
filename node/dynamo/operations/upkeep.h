// SPDX-License-Identifier: Apache-2.0
// Decides when background jobs (job.h) run. The keeper, the node that leads the shard with the
// table descriptions, looks for due jobs every second and checks the indexes of one table after the
// other.
#ifndef NODE_DYNAMO_OPERATIONS_UPKEEP_H
#define NODE_DYNAMO_OPERATIONS_UPKEEP_H

#include "node/dynamo/operations/operation.h"

// A pass over all table descriptions.
struct pass {
    struct buffer after; // the name of the last table seen; empty at the beginning
    bool is_reading;
    uint64_t began_ms; // moves forward while a check is interrupted
    uint64_t due_ms;   // both by the monotonic clock
};

// Zeroed, it is ready for use.
struct upkeep {
    struct pass jobs;
    struct pass checks;
    uint64_t tick_ms; // the monotonic time of the last tick
};

void upkeep_done(struct upkeep *upkeep);

void upkeep_tick(struct dynamo *dynamo);

#endif
