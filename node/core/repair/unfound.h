// SPDX-License-Identifier: Apache-2.0
// A write is unfound if a replica knows its dot, no running member offers it, and a removed member
// may have it. Such a dot is not adopted, so the operator must start that member or give it up.
#ifndef NODE_CORE_REPAIR_UNFOUND_H
#define NODE_CORE_REPAIR_UNFOUND_H

#include "node/core/runtime/machine.h"

// Searches the extra contexts for unfound writes, and logs a warning while there are any.
void unfound_turn(struct node *node);

// Sets `unfound_writes`, `unfound_members` and `shards_feed_paused`.
void unfound_status(struct node *node, struct status *status);

#endif
