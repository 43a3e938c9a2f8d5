// SPDX-License-Identifier: Apache-2.0
// A leader is complete if its own replica has every write that a leader has finished applying. In a
// bucket whose writes all pass through the leader, it can then propose without reading a majority.
//
// A write of an earlier term is either recovered by this term, or a majority had applied it before
// this term began. In the second case, its dot is in the causal context of every majority read of
// this term, whatever the key, because each answer includes the replica's shard clock. So the
// leader reads as usual until its own clock covers such a context. No extra message is needed.
#ifndef NODE_CORE_CONDITIONAL_COMPLETE_H
#define NODE_CORE_CONDITIONAL_COMPLETE_H

#include "node/core/conditional/batch.h"

// A majority has answered the batch's read with this merged context.
void complete_note_read(struct node *node, const struct batch *batch, const struct clock *context);

// A majority has applied the batch's proposal. The leader's own replica may have failed to.
void complete_note_applied(struct node *node, const struct batch *batch);

// Reads the key from the local replica. Returns false if the batch must read a majority instead.
// The result is current unless a newer term has begun, and then no majority accepts a proposal.
bool complete_read(struct node *node, const struct batch *batch, struct object *out);

#endif
