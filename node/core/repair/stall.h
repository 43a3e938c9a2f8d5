// SPDX-License-Identifier: Apache-2.0
// Detects and reports repair that makes no progress.
#ifndef NODE_CORE_REPAIR_STALL_H
#define NODE_CORE_REPAIR_STALL_H

#include "node/core/shard/repair_state.h"

// The outcome of a fetch from `source`: 0 for progress, or why there was none.
void stall_note(struct node *node, struct own_copy *own, uint64_t source, int err);

// Logs the name of a key that repair cannot send or apply, at most once a minute.
void stall_name_key(struct node *node, const struct key *key, int err);

void stall_status(struct node *node, struct status *status);

#endif
