// SPDX-License-Identifier: Apache-2.0
// Executes the tasks of a batch in order, each on the state that its predecessor leaves.
//
//     state     a:1=x        a:2=y             a:2=y        a:3=z
//     tasks           put y ──────▶ if absent ──────▶ put z
//     replies         ok, {a:1-2}   refused, y        ok, {a:1-3}
//     proposal  dots a:2 and a:3, context {a:1-3}, version a:3=z
//
// All writes form one proposal, so they take effect together or not at all. Separate proposals
// would not be safe, because a later term can recover one without its predecessor.
#ifndef NODE_CORE_CONDITIONAL_EVALUATE_H
#define NODE_CORE_CONDITIONAL_EVALUATE_H

#include "node/core/conditional/batch.h"

// The state of the key before the batch.
struct basis {
    struct object object; // with its full causal context
    bool is_confirmed;    // a majority has answered in this term since the last task arrived
    bool is_unanimous;
};

enum evaluation_stop {
    STOP_NONE,
    STOP_FULL,      // the remaining tasks belong in another proposal or another step
    STOP_FORWARDER, // the next task awaits forwarder_confirms
    STOP_ROOM       // the next task's write needs batch->room_size bytes in the term
};

// Sets the batch's proposal and dot if any task writes. A reply is sent at once if it depends only
// on a confirmed basis, and is held otherwise. Returns why tasks were left unevaluated.
enum evaluation_stop evaluate(struct node *node, struct batch *batch, const struct basis *basis);

// A node may have abandoned a write that it forwarded, and then have served the key through another
// leader. Its cancellation precedes its answer to any later message, so the leader needs one such
// answer in each term. Returns whether that has arrived, and otherwise asks for it.
bool forwarder_confirms(struct node *node, const struct leading *leading, const struct task *task);

// Batches get room in the order in which they asked, so small writes cannot starve a large one.
bool room_suffices(const struct node *node, const struct batch *batch);

#endif
