// SPDX-License-Identifier: Apache-2.0
// Enters orphaned dots, whose writes no replica has, into a shard clock.
#ifndef NODE_CORE_SHARD_ORPHANS_H
#define NODE_CORE_SHARD_ORPHANS_H

#include "node/core/shard/copies.h"

// The dots of ended actors among `dots` that the shard clock lacks, in the arena.
struct clock orphans_among(struct node *node, uint32_t shard, const struct clock *dots);

// The same among the dots by which the replica is ahead of its clock (ahead.h).
struct clock orphans_ahead(struct node *node, uint32_t shard);

// Removes the dots that a reachable replica offers.
void offered_subtract(const struct node *node, const struct own_copy *own, struct clock *dots);

// The dots by which the replica is ahead and that no reachable replica offers, of any actor.
struct clock orphans_unoffered(struct node *node, const struct own_copy *own);

// As store_scan, but may skip the keys that cannot show an orphaned write.
int orphans_scan(struct node *node, const struct store_scan *scan, struct store_page *out);

// Whether this replica or another shows writes that it has not published (shard/publish.h).
bool owners_have_orphans(const struct own_copy *own);

// Whether the replica is ahead by dots that no owner offers and no open proposal has. This can hold
// under writes, when the owners' clocks are never equal.
bool orphans_are_confirmed(struct node *node, const struct own_copy *own);

// Enters dots as writes without a version: so many of them as a clock and a dot log may take.
// `item` is the record under whose key they enter, or has only a tree key. It keeps its versions.
int dots_adopt(struct node *node, const struct store_item *item, struct clock *dead);

#endif
