// SPDX-License-Identifier: Apache-2.0
// The value that DUMP returns and RESTORE takes. Clients may store it, so every later release must
// read each version. It contains neither the key's name nor its expiry.
//
//     "quorate", u8 version (1), u8 enum group_kind, one or more entries, u64 hash_64 of all that
//
// An entry is a name and a value, each after its size as a varint. A string is one entry with an
// empty name. The value of a member is empty in a set, and is its score as text in a sorted set.
#ifndef NODE_RESP_PAYLOAD_H
#define NODE_RESP_PAYLOAD_H

#include "node/resp/gather.h"

// An entry takes over 100 bytes of memory, so the size of a payload alone would be a weak limit.
enum { PAYLOAD_ENTRIES_MAX = 1 << 18 };

// Writes a key that has records of one type into an empty buffer.
void payload_encode(const struct gathered *key, struct buffer *out);

// Returns NULL, or the reason why the payload is refused. The records point into the arena and the
// payload.
const char *payload_decode(struct slice payload, struct arena *arena, struct gathered *out);

#endif
