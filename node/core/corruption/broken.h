// SPDX-License-Identifier: Apache-2.0
// What the tree hides is asked of the other owners, block by block.
#ifndef NODE_CORE_CORRUPTION_BROKEN_H
#define NODE_CORE_CORRUPTION_BROKEN_H

#include "node/core/runtime/machine.h"

void broken_turn(struct node *node);
bool broken_answered(struct node *node, uint64_t from, const struct message *message);

// Whoever has seen this much knows all that we claim to know of the shard's damaged keys: what our
// clock has beyond it is of keys that are here.
bool claims_known(struct node *node, uint32_t shard, const struct clock *seen);

// Whether the store lists this key as corrupt.
bool key_is_corrupt(const struct node *node, uint32_t shard, const uint8_t *tree_key);

// The key in front of this one, in `room`; NULL: there is none.
const uint8_t *key_before(const uint8_t *tree_key, uint8_t room[TREE_KEY_SIZE]);

#endif
