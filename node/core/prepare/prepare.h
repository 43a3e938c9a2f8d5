// SPDX-License-Identifier: Apache-2.0
// Turns a request into the deltas of a quorum write, and starts that write.
#ifndef NODE_CORE_PREPARE_PREPARE_H
#define NODE_CORE_PREPARE_PREPARE_H

#include "node/core/write/put_op.h"

// Replies to the request, parks it, or passes it to another owner.
void put_start(struct node *node, const struct origin *origin, const struct request *request,
               const struct key *key, const struct bucket_properties *properties);

// A write that the node derives from a request. If it has to wait, the request begins again.
struct derived_write {
    struct write_params params;
    bool deletes;
    const struct object *renewed;   // if set, the write keeps these versions and adds a renewal
    const struct object *prolonged; // if set, the key is an expiry register; see prolong_version
    const struct bucket_properties *properties;
    struct slice trace;       // of the read before it
    put_completed *completed; // or NULL
};

void put_start_derived(struct node *node, const struct origin *origin,
                       const struct request *request, const struct key *key,
                       const struct derived_write *derived);

#endif
