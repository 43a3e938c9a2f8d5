// SPDX-License-Identifier: Apache-2.0
// The workload and checker of blocks across hash tags, in database 1. Each tag has two counters. A
// block increments or reads both counters of several tags, so its replies give its place in the
// history of each tag.
//
// Under all faults, if the blocks run at the leaders:
//
//   - The blocks that have succeeded have one order that agrees with all tags.
//   - The two counters of a tag are always equal.
//   - The final totals count each acknowledged block once, and none that was refused.
//
// In a healthy cluster, no block fails, and none sees a part of an MSET across all tags.
#ifndef SIM_FAULTS_REDIS_CROSS_TAG_H
#define SIM_FAULTS_REDIS_CROSS_TAG_H

#include "sim/faults/redis/run.h"

struct redis_cross_tag *redis_cross_tag_new(struct redis_run *run);
void redis_cross_tag_free(struct redis_cross_tag *all);

// Starts the requests of the current phase, or the final reads and the check.
void redis_cross_tag_start(struct redis_cross_tag *all);

#endif
