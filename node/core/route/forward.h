// SPDX-License-Identifier: Apache-2.0
// Who coordinates a request: this node, another owner, or this node as a guest.
#ifndef NODE_CORE_ROUTE_FORWARD_H
#define NODE_CORE_ROUTE_FORWARD_H

#include "node/core/runtime/machine.h"

// Coordinates, as an owner that serves or as a guest, once the bucket's properties are known.
void request_coordinate(struct node *node, const struct origin *origin,
                        const struct request *request, const struct key *key);

// Handles a message about a request that was forwarded earlier. Returns false for other kinds.
bool forward_message(struct node *node, uint64_t from, const struct message *message);

extern const struct op_form forward_form; // for relay_new

// Records that this node coordinates requests of the bucket (see locks_upkeep).
void coordinator_note_bucket(struct node *node, struct slice bucket);

// To an owner that serves; where none can be reached this node coordinates as a guest, unless that
// is forbidden or the request is none for data.
void forward_start(struct node *node, const struct origin *origin, const struct request *request,
                   const struct key *key);

// Sends a declined program (enum program_retry) to another owner if the leader would decline it
// again. Returns false if it should take the usual route.
bool forward_declined(struct node *node, const struct origin *origin, const struct request *request,
                      const struct key *key);

#endif
