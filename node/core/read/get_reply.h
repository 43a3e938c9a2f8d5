// SPDX-License-Identifier: Apache-2.0
// Turns the result of a get into what its client sees.
#ifndef NODE_CORE_READ_GET_REPLY_H
#define NODE_CORE_READ_GET_REPLY_H

#include "node/core/read/at_hand.h"
#include "node/core/read/get_op.h"

void get_reply_local(struct node *node, const struct origin *origin, const struct key *key,
                     const struct at_hand *local, const struct bucket_properties *properties);
void get_reply_merged(struct node *node, struct get *get, const struct object *merged);
void get_reply_error(struct node *node, struct get *get, int err);

// Tells the client if no owner has answered, because the key may then only seem to be missing.
void get_mark_fallback_only(struct node *node, const struct poll *poll, struct reply *reply);

// Fails the read with UNAVAILABLE and returns true if its marked reply is empty, and the shard has
// no complete owner. If an owner is only unreachable, the reply stands: an update continues from
// it, and clients turn it into an error for other callers.
bool get_refuses_absence(struct node *node, struct poll *poll, const struct reply *reply);

// Whether the result depends on the cluster's time, which this node does not know yet.
bool get_may_have_expired(struct node *node, const struct get *get, const struct object *merged);

// A missing record means nil or WRONGTYPE, depending on the key's other local records. Returns
// whether those must be repaired first, because the local replica lacks some of the context `seen`.
bool get_doubts_type(const struct node *node, const struct origin *origin, const struct key *key,
                     const struct clock *seen, bool is_strict);

#endif
