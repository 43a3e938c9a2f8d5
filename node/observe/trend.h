// SPDX-License-Identifier: Apache-2.0
// The last five minutes of one node, so that the charts of the status page are full when it opens.
#ifndef NODE_OBSERVE_TREND_H
#define NODE_OBSERVE_TREND_H

#include "base/arena.h"
#include "node/data/observed.h"
#include "node/data/status.h"

// A zeroed trend is empty and ready.
struct trend {
    uint64_t due_us;   // of the next point; 0: the request rate has no baseline yet
    uint64_t added_us; // of the last one
    uint64_t requests; // status.client_requests at that time
    uint64_t count;    // of all points ever added
    struct history_point points[HISTORY_POINTS]; // by their number, modulo the size
};

// Call it once now_us has reached due_us. Steps that were missed get the same point.
void trend_add(struct trend *trend, uint64_t now_us, const struct status *status);

void trend_report(const struct trend *trend, struct arena *arena, struct load_report *out);

#endif
