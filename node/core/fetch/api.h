// SPDX-License-Identifier: Apache-2.0
// The gate at which requests and messages wait for pages of the data file. Only the dispatcher
// calls it.
#ifndef NODE_CORE_FETCH_API_H
#define NODE_CORE_FETCH_API_H

#include "node/core/runtime/machine.h"

void gate_new(struct node *node);
void gate_done(struct node *node);

// Whether anything may have to wait. If not, the next four need not be called.
static inline bool gate_is_on(const struct node *node)
{
    return node->gated || store_cache(node->store)->is_partial;
}

// Returns true if the request has been parked; it then restarts by itself. `key` is NULL for a scan
// or a listing.
bool gate_holds_request(struct node *node, const struct origin *origin,
                        const struct request *request, const struct key *key);

// Keeps the locks of the commands whose requests wait.
void gate_upkeep(struct node *node);

// Whether a get of this key may be answered at once.
bool gate_lets_get(struct node *node, const struct key *key);

// Returns true if the message has been kept. gate_next gives it back later, unless it is lost.
bool gate_holds_message(struct node *node, uint64_t from, const struct message *message);

// Restarts the requests whose pages have arrived. Stops at a message that may proceed, and returns
// it in the arena; NULL at the end.
const struct message *gate_next(struct node *node, uint64_t *out_from);

// Ends the wait of a peer's oldest message, and returns it in the arena; NULL if there is none.
const struct message *gate_next_of(struct node *node, uint64_t from);

// The store had no room for this MESSAGE_APPLY. If it is kept, gate_tick applies it later.
void gate_keep_write(struct node *node, uint64_t from, const struct message *message);
uint64_t gate_deadline(const struct node *node); // UINT64_MAX: never
void gate_tick(struct node *node);

#endif
