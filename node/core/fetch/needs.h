// SPDX-License-Identifier: Apache-2.0
// What a request or a message is going to read. Both functions start to load it, and return a
// ticket as store_fetch_key does. They accept what the handler will refuse.
#ifndef NODE_CORE_FETCH_NEEDS_H
#define NODE_CORE_FETCH_NEEDS_H

#include "node/core/runtime/machine.h"

// `key` is NULL for a scan, a listing or a count.
uint64_t request_fetch(struct node *node, const struct request *request, const struct key *key);

uint64_t message_fetch(struct node *node, uint64_t from, const struct message *message);

#endif
