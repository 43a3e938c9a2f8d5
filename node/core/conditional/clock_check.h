// SPDX-License-Identifier: Apache-2.0
// An owner whose shard clock equals the leader's would answer with an empty diff. So a batch of
// programs can compare clocks instead, in the message that read/confirm.c sends to a peer for all
// shards. The leader still asks itself for a diff, which makes what it reads durable.
//
// The comparison confirms no term. The accept round does that, or else BATCH_CONFIRMS. Any
// difference needs a diff: an owner that is behind may store records that must be purged.
#ifndef NODE_CORE_CONDITIONAL_CLOCK_CHECK_H
#define NODE_CORE_CONDITIONAL_CLOCK_CHECK_H

#include "node/core/conditional/batch.h"

// For a round that has just begun. Sets batch->checks_clock if a comparison replaces one diff.
void clock_check_begin(struct node *node, struct batch *batch);

#endif
