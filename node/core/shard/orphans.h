// SPDX-License-Identifier: Apache-2.0
// Enters orphaned dots, whose writes no replica has, into a shard clock.
#ifndef NODE_CORE_SHARD_ORPHANS_H
#define NODE_CORE_SHARD_ORPHANS_H

#include "node/core/shard/copies.h"

// The dots of ended actors among `dots` that the shard clock lacks, in the arena.
struct clock orphans_among(struct node *node, uint32_t shard, const struct clock *dots);

// The same among the dots by which the replica is ahead of its clock (ahead.h).
struct clock orphans_ahead(struct node *node, uint32_t shard);

// As store_scan, but may skip the keys that cannot show an orphaned write.
int orphans_scan(struct node *node, const struct store_scan *scan, struct store_page *out);

// Whether this replica or another has yet to publish orphaned writes (prune/publish.h).
bool owners_have_orphans(const struct own_copy *own);

// Whether the replica is ahead by dots that no owner offers and no open proposal has. This can hold
// under writes, when the owners' clocks are never equal.
bool orphans_are_confirmed(struct node *node, const struct own_copy *own);

// Enters dots as writes without a version: so many of them as a clock and a dot log may take.
// `item` is the record under whose key they enter, or has only a tree key. It keeps its versions.
int dots_adopt(struct node *node, const struct store_item *item, struct clock *dead);

#endif
