// SPDX-License-Identifier: Apache-2.0
// The workload and checker of blocks and scripts on keys with one hash tag, in database 1. Each tag
// has three strings. A write stores its own number in all of them, in a random order. Except for
// MSET, it also reads them first, and enters its number in a hash before and in a set afterwards.
//
// Under all faults:
//
//   - A write that was refused leaves no trace, and an acknowledged one leaves both entries.
//   - A write that has left its last entry has left its first.
//   - A fault is never hidden among the replies of a block.
//
// Unless a fault has reached the tag:
//
//   - Every read finds one number in all three strings.
//   - No two acknowledged writes have replaced the same number.
//
// With has_tag_counters, half of the tags get only increments: by scripts, by INCR, and plain
// ones at weaker levels. Under all faults:
//
//   - No two proposed increments return the same number.
//   - The final total counts each acknowledged increment once, and none that was refused.
#ifndef SIM_FAULTS_REDIS_TAGGED_H
#define SIM_FAULTS_REDIS_TAGGED_H

#include "sim/faults/redis/run.h"

struct redis_tagged *redis_tagged_new(struct redis_run *run);
void redis_tagged_free(struct redis_tagged *all);

// Starts the requests of the current phase, or the final reads and the check.
void redis_tagged_start(struct redis_tagged *all);

#endif
