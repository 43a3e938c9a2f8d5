// SPDX-License-Identifier: Apache-2.0
// Leases of forwarded requests, which keep a coordinator from starting an abandoned write.
#ifndef NODE_CORE_RELAY_LEASE_H
#define NODE_CORE_RELAY_LEASE_H

#include "node/core/relay/relay.h"
#include "node/core/runtime/park.h"

// Whether the request belongs to a Redis command, whose client has not stated the timeout.
static inline bool may_be_prolonged(const struct request *request)
{
    return (request->lock.mode || request->lock.releases) &&
           bucket_class_of(request->bucket)->is_lockable;
}

// Gives a request that waits for a lock more time, here and at the node that has forwarded it.
void wait_prolong(struct node *node, struct op *op, const struct request *request);

// ---- the node that forwards

// Starts a lease for this coordinator. Returns its end on the coordinator's clock, or 0 if the
// request needs no lease or the coordinator knows none.
uint64_t lease_grant(struct node *node, struct forward *forward, uint64_t to);

// Whether the coordinator can no longer start the write, or has no lease that could be waited for.
bool lease_is_over(const struct node *node, const struct forward *forward, uint64_t coordinator);

// Learns from every reply how long the coordinator takes. Returns true if the reply only says that
// the lease had ended, so that the request can be sent again.
bool lease_was_too_short(struct node *node, const struct forward *forward,
                         const struct answer *answer, const struct reply *reply);

// Passes op_revoke on to the coordinator, which still replies. The message may be lost, so the
// lease counts as running. Returns false if the coordinator has no link.
bool lease_revoke(struct node *node, struct forward *forward, uint64_t coordinator);

// Extends the leases of coordinators that answer, and probes the peers that are stuck.
void leases_upkeep(struct node *node);

// Takes a MESSAGE_EXTEND that names an operation: its coordinator has called wait_prolong.
void forward_prolonged(struct node *node, uint64_t from, uint64_t id);

// ---- the coordinator

// Part of a long message has arrived. The probes behind it wait, so this replies in their place.
void long_message_heard(struct node *node, uint64_t from);

// A request has been forwarded to this node. Returns false if it was refused for its lease.
bool lease_admit(struct node *node, struct origin *origin, const struct request *request);

// Takes the payload of MESSAGE_EXTEND.
void leases_extended(struct node *node, uint64_t from, struct slice payload);

#endif
