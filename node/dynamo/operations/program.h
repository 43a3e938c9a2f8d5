// SPDX-License-Identifier: Apache-2.0
// A write that depends on its item can be sent to the shard's leader as a program, instead of being
// computed between a locked read and a compare-and-set. The leader runs the same code as the front
// end would, so it has to return only the old item, from which the front end derives its response.
//
//     u8 kind, u8 flags, varint expiry_ms, varint now_ms, the TTL attribute with its varint size,
//     the client's request in JSON
#ifndef NODE_DYNAMO_OPERATIONS_PROGRAM_H
#define NODE_DYNAMO_OPERATIONS_PROGRAM_H

#include "node/dynamo/operations/write.h"

// Whether the leader can run the write. It cannot if index entries may have to precede the item.
// The write needs a premise, which implies a store inside a node.
bool program_suits(const struct write *write);

// Whether the response to a successful write depends on the old item.
bool program_needs_old(const struct operation *op, const struct write *write);

// dynamo_update runs the result.
void update_encode(struct operation *op, const struct write *write, struct buffer *out);

// Whether a client may repeat the request after an unknown outcome. The front end predicts that
// without the item, and the leader declines the program if a prediction of true is wrong.
bool program_is_repeatable(const struct write *write);

#endif
