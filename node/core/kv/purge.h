// SPDX-License-Identifier: Apache-2.0
// Deletes the expired members of keys that clients have written again.
#ifndef NODE_CORE_KV_PURGE_H
#define NODE_CORE_KV_PURGE_H

#include "node/core/runtime/machine.h"

void purge_tick(struct node *node);
uint64_t purge_deadline(const struct node *node); // UINT64_MAX: nothing is due

#endif
