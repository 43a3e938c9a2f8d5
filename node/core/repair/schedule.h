// SPDX-License-Identifier: Apache-2.0
// Decides which shard is pulled next.
#ifndef NODE_CORE_REPAIR_SCHEDULE_H
#define NODE_CORE_REPAIR_SCHEDULE_H

#include "node/core/runtime/machine.h"

// Each lane has its own slots, so that slow pulls in one do not delay the others.
enum pull_lane { LANE_LOCAL, LANE_REMOTE, LANE_URGENT };

struct pull_scan {
    enum pull_lane lane;
    uint32_t left;    // shards to examine
    uint32_t except;  // a shard to skip, or UINT32_MAX
    uint32_t blocked; // the first shard that waits for its source's window, or UINT32_MAX
};

struct pull_scan schedule_all(const struct node *node, enum pull_lane lane);

// A short scan for the successor of this shard's pull.
struct pull_scan schedule_after(const struct node *node, enum pull_lane lane, uint32_t shard);

// Returns a new pull in the state PULL_WAITING, or NULL if no slot or shard is left.
struct pull *schedule_next(struct node *node, struct pull_scan *scan);

// Whether requests wait for this new owner to reach the previous owner's handoff watermark.
bool shard_is_urgent(const struct node *node, uint32_t shard);

#endif
