// SPDX-License-Identifier: Apache-2.0
// Equal clocks, unequal digests: key by key, and presence wins.
#ifndef NODE_CORE_REPAIR_COMPARE_H
#define NODE_CORE_REPAIR_COMPARE_H

#include "node/core/runtime/machine.h"

struct pull;

// Whether the version has expired by this node's time.
bool version_over(const struct node *node, const struct key *key, const struct object *object,
                  const struct version *version);

void compare_ask(struct node *node, struct pull *pull);

// Asks for what the other holds behind a key (NULL: from the first on); it answers with FILLED.
void keys_ask(struct node *node, uint64_t to, uint64_t op, uint32_t shard, const uint8_t *after);
void compare_taken(struct node *node, struct pull *pull, const struct page *page);

#endif
