// SPDX-License-Identifier: Apache-2.0
// Enters orphaned dots, whose writes no replica has, into a shard clock.
#ifndef NODE_CORE_SHARD_ORPHANS_H
#define NODE_CORE_SHARD_ORPHANS_H

#include "node/core/runtime/machine.h"

// Enters dots as writes without a version: so many of them as a clock and a dot log may take.
int dots_adopt(struct node *node, const uint8_t *tree_key, struct clock *dead);

#endif
