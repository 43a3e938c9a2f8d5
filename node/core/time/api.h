// SPDX-License-Identifier: Apache-2.0
// The interface of cluster time for other subsystems.
#ifndef NODE_CORE_TIME_API_H
#define NODE_CORE_TIME_API_H

#include "node/core/runtime/machine.h"

// ---- clocks.c -----------------------------------------------------------------------------------

// A node that has just started knows no clock but its own, and that may be wrong: a write waits a
// moment for the others' before it is stamped. So it does after a suspend. True while that makes
// sense.
bool clocks_wait(const struct node *node);

// The same for a read: whether one of these versions may have expired without the node's knowledge.
bool clocks_doubt(const struct node *node, const struct version *versions, uint32_t count);

// The error text for a write of which deadline_is_suspect holds.
extern const char clocks_suspect_text[];

// Asks the members for their clocks now, and more often until the wait is over.
void clocks_hurry(struct node *node);

void clocks_park(struct node *node, const struct origin *origin, const struct request *request);

// For a listing that clocks_doubt: restarts it in a moment. Returns false, and does not, once half
// of its time has passed.
bool clocks_defer(struct node *node, const struct origin *origin, const struct request *request);

void clocks_joined(struct node *node); // the topology is another one

// What a node answers comes behind all that it said before. Whether it has answered a question of
// since then; asks it one, unless that is under way.
void clocks_ask(struct node *node, uint64_t id, uint64_t since_us);

bool clocks_heard(const struct node *node, uint64_t id, uint64_t since_us);

// Whether any node has answered since the previous call.
bool clocks_take_heard(struct node *node);

// A timestamp below all that the member issues from now on, unless its wall clock is set back.
uint64_t clocks_stamp_bound(const struct node *node, uint64_t id);

void clocks_status(const struct node *node, struct status *status);

// See wall_error_ms. A front end may call it between steps, with its own readings of both clocks.
int64_t clocks_error_ms(const struct node *node, uint64_t now_us, uint64_t clock_ms);

#endif
