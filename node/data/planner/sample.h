// SPDX-License-Identifier: Apache-2.0
// The step `balance` carries the sample that it is planned from, so that a commit makes the moves
// that the preview showed:
//
//     balance shards=256,first=0,rest=41,17=5312,3=2209,full=00000000000000a7
//
// `rest` is the load of every shard that is not listed after it, and `full` is a member's id.
#ifndef NODE_DATA_PLANNER_SAMPLE_H
#define NODE_DATA_PLANNER_SAMPLE_H

#include "node/data/planner/balance.h"

#define STEP_BALANCE "balance"

// The requests that one replica serves: every write, and its part of the reads at quorum.
uint32_t sample_load(double reads, double writes, uint32_t replicas);

// Appends the step. In a large table it lists the busiest shards, and averages the others.
void sample_write_step(const struct load_sample *sample, const struct topology *topology,
                       struct buffer *out);

// Reads the step's argument into the arena. Returns NULL, or a sentence that says what is wrong.
const char *sample_read(const char *text, const struct topology *topology, struct arena *arena,
                        struct load_sample *out);

// The steps without their samples, for people to read. In the arena.
const char *samples_omit(const char *steps, struct arena *arena);

#endif
