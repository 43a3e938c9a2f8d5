// SPDX-License-Identifier: Apache-2.0
// The coordinator of a quorum read.
#ifndef NODE_CORE_READ_GET_H
#define NODE_CORE_READ_GET_H

#include "node/core/read/confirm.h"
#include "node/core/read/get_op.h"

struct get_options {
    const struct bucket_properties *properties;
    uint32_t wanted[2]; // R and PR, resolved
    uint32_t ranks;     // the owners that the request may use, one bit each
};

// R, if the request may take the local or the confirmed path; otherwise 0.
static inline uint32_t get_fast_replicas(const struct request *request, const uint32_t wanted[2])
{
    bool is_plain = wanted[1] <= wanted[0] && request->method == METHOD_GET && !request->explain;

    return is_plain ? wanted[0] : 0;
}

// Reads a key and replies, perhaps in this call.
void get_start(struct node *node, const struct origin *origin, const struct request *request,
               const struct key *key, const struct get_options *options);

// Takes the confirmed path, or returns false and does nothing.
bool get_confirmed(struct node *node, struct confirm_run *run, const struct origin *origin,
                   const struct key *key);

// ---- for other kinds of read --------------------------------------------------------------------

// Creates a merged read that asks only owners. `origin` is NULL if no client waits for it.
struct get *get_new(struct node *node, const struct get_kind *kind, const struct origin *origin,
                    const struct key *key, uint32_t timeout_ms);

// Takes the method and the consistency levels from a request, which may allow fallback nodes.
void get_set_request(const struct node *node, struct get *get, const struct request *request,
                     const struct bucket_properties *properties);

// Each of these can end the read.
void get_gather(struct node *node, struct get *get, uint32_t r, uint32_t pr); // starts it
void get_settle(struct node *node, struct op *op);  // acts on the answers so far
void get_restart(struct node *node, struct op *op); // discards them and asks again
void get_fail(struct node *node, struct get *get, int err);

// Enters GET_AWAITING_TIME and returns true, unless the time is known or the read cannot wait.
bool get_await_time(struct node *node, struct get *get);

#endif
