// SPDX-License-Identifier: Apache-2.0
// Fair shares. A flow is the requests of one client (address, API and user) to one bucket. While a
// busy node also serves a much lighter flow, each flow has a window of requests in progress, and
// its other requests wait in its own queue instead of in the log and the links that all flows
// share.
#ifndef NODE_CORE_RUNTIME_SHARE_H
#define NODE_CORE_RUNTIME_SHARE_H

#include "node/core/runtime/machine.h"

enum {
    SHARE_BUSY_BYTES = 64 << 10, // held by operations; a less busy node tracks no flows
    SHARE_RESERVE = 256          // requests beyond operations_max, for light flows only
};

void shares_new(struct node *node);
void shares_done(struct node *node);
void shares_upkeep(struct node *node);

static inline bool shares_apply(const struct node *node)
{
    return node->tracks_flows || node->memory >= SHARE_BUSY_BYTES;
}

// Assigns a client's request for a key to its flow. Call it only if shares_apply.
void share_assign(struct node *node, const struct event *event, const struct request *request,
                  struct origin *origin);

// Likewise for a peer's request. Its `flow` identifies only its bucket, and has no window.
void share_assign_forwarded(const struct request *request, struct origin *origin);

// Adds the demand of `count` more requests like the last one that share_assign got.
void share_repeat(struct node *node, const struct request *request, uint32_t count);

// Takes back the demand that share_assign recorded, for a request that will be assigned again.
void share_withdraw(struct node *node, const struct origin *origin);

// The node works for a client of another node in this bucket.
void share_note_remote(struct node *node, struct slice bucket);

// Whether other flows cause the node's overload, so that this request should not be refused for it.
bool share_is_light(const struct node *node, const struct origin *origin,
                    const struct request *request);

// The queue in which the request of a flow has to wait, or NULL if it may start.
struct wait_queue *share_queue(struct node *node, const struct origin *origin,
                               const struct request *request);

// Wakes the next waiting request that fits its flow's window. Returns false if there is none.
bool shares_wake(struct node *node);

// A request of a flow has succeeded.
void share_measure(struct node *node, const struct origin *origin, enum method method);

void share_count(struct node *node, const struct origin *origin, int change);

// An operation takes on a request (1), or is done with it (-1).
static inline void origin_count(struct node *node, const struct origin *origin, int change)
{
    if (origin->kind == ORIGIN_CLIENT)
        node->client_ops += (uint32_t)change;
    if (origin->flow && origin->kind != ORIGIN_NONE)
        share_count(node, origin, change);
}

#endif
