// SPDX-License-Identifier: Apache-2.0
// Enters orphaned dots, whose writes no replica has, into a shard clock.
#ifndef NODE_CORE_SHARD_ORPHANS_H
#define NODE_CORE_SHARD_ORPHANS_H

#include "node/core/runtime/machine.h"

// Enters dots as writes without a version: so many of them as a clock and a dot log may take.
// `item` is the record under whose key they enter, or has only a tree key. It keeps its versions.
int dots_adopt(struct node *node, const struct store_item *item, struct clock *dead);

#endif
