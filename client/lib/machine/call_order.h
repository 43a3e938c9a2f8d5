// SPDX-License-Identifier: Apache-2.0
// Keeps declines and surveys from reordering the requests for a key. See "Order of calls" in
// client/README.md.
#ifndef CLIENT_LIB_MACHINE_CALL_ORDER_H
#define CLIENT_LIB_MACHINE_CALL_ORDER_H

#include "client/lib/machine/operation.h"

// Whether an earlier request for the key has yet to be sent.
bool call_order_blocks(const struct operation *operation);

// The only link on which the request may be sent now, or NULL if it may use any.
struct link *call_order_link(const struct operation *operation);

// Makes the request wait. After half of its time, this sends the earlier ones and returns false.
bool call_order_wait(struct operation *operation);

// After a report on this link. The node may serve the reads behind a decline, so those start again.
// The key's writes that it has admitted must end before this request goes to another node.
void call_order_reserve(struct operation *operation, struct link *link);

// The request is being sent. The next one for the key follows it to the node that a survey chose.
void call_order_advance(struct operation *operation);

#endif
