// SPDX-License-Identifier: Apache-2.0
// Owners that a read saw behind are repaired.
#ifndef NODE_CORE_QUORUM_READ_REPAIR_H
#define NODE_CORE_QUORUM_READ_REPAIR_H

#include "node/core/quorum/poll.h"

// Without the versions that have expired; in the arena.
struct object object_unexpired(struct node *node, const struct object *object);

// Each owner whose answer lacks some of what was merged is sent that, once.
void answers_repair(struct node *node, struct poll *poll, const struct object *merged);

// The same for our own copy, whether it has answered or not. 0, or why the store does not take it.
int own_repair(struct node *node, const struct poll *poll, const struct object *merged);

// The same for the key's expiry register alone.
int own_lifetime_repair(struct node *node, const struct poll *poll);

#endif
