// SPDX-License-Identifier: Apache-2.0
// The role in which a replica is asked about a key. It is a u8 of these bits, followed by their
// fields in this order:
//
//      1   as a fallback node
//      2   the generation of the shard (varint, at least 2)
//      4   read: the term of the leader (varint number, not 0; u64 actor)
//      8   apply: the owners to relay it to (u8 count, 1..REPLICAS_MAX - 1; u64 ids)
//      16  apply, not with 8: the coordinator, which gets the answer (u64 id, not 0)
#ifndef NODE_WIRE_ROLE_H
#define NODE_WIRE_ROLE_H

#include "node/data/message.h"

void role_encode(const struct message *message, struct buffer *out);

// Reads out->kind, and fails the reader if the role does not fit it. Without an arena, the owners
// to relay to are skipped.
void role_decode(struct reader *reader, struct arena *arena, struct message *out);

#endif
