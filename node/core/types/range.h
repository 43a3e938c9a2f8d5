// SPDX-License-Identifier: Apache-2.0
// A group of records is read: each replica sends those that it holds as it holds them, and its
// clock once. What it does not send it has seen by that clock, or not at all; so the records are
// merged one by one, as objects are, also where only one replica has one.
//
// All groups of a bucket are read in the same way, a shard after the other.
#ifndef NODE_CORE_TYPES_RANGE_H
#define NODE_CORE_TYPES_RANGE_H

#include "node/core/runtime/machine.h"

// Whether some record of the group of a key is damaged here, or may be.
bool group_hides_some(const struct node *node, const struct key *key);

#endif
