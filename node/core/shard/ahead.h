// SPDX-License-Identifier: Apache-2.0
// A replica is ahead of its clock if its keys can show the effects of dots that the clock lacks. An
// unfinished full transfer has such dots in its fill clock. A replica that copies from such a
// source inherits them, because a delete leaves no other trace. A replica that defers the dots of a
// page (core/store.h) inherits the source's shard clock.
#ifndef NODE_CORE_SHARD_AHEAD_H
#define NODE_CORE_SHARD_AHEAD_H

#include "node/core/runtime/machine.h"

// Joins this replica's fill clocks and inherited dots to `into`.
void ahead_join(const struct node *node, uint32_t shard, struct clock *into);

// Whether a replica with an equal clock may still lack writes that this one shows.
bool replica_is_ahead(const struct node *node, uint32_t shard);
bool replica_has_inherited(const struct node *node, uint32_t shard);

// Stores a source's dots, before its page is applied. Errors are those of store_meta_put.
int ahead_inherit(struct node *node, uint32_t shard, const struct clock *dots);

#endif
