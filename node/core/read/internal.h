// SPDX-License-Identifier: Apache-2.0
// Reads whose result the node uses itself. They ask only owners.
#ifndef NODE_CORE_READ_INTERNAL_H
#define NODE_CORE_READ_INTERNAL_H

#include "node/core/read/get_op.h"

// Begins one. It may end before this returns: the id of the operation is there before.
void get_start_internal(struct node *node, const struct key *key, struct internal_read read,
                        uint64_t *out_id);

// The same, but it fails unless every owner answers, and it repairs no replica.
void get_start_census(struct node *node, const struct key *key, get_fetched *fetched,
                      uint64_t *out_id);

// A read on which a write of the same request rests: of owners only, whatever the request says. Of
// the request's bytes it keeps bucket and key; there are no others.
// `follow` gets what was read and the request, with the time that it has left and good for this
// step; it replies or has somebody reply to poll->op.origin. Where the read fails the client hears
// UNAVAILABLE: nothing was written.
struct get_first {
    const struct bucket_properties *properties;
    get_followed *follow;
};
void get_start_first(struct node *node, const struct origin *origin, const struct request *request,
                     const struct key *key, const struct get_first *first);

#endif
