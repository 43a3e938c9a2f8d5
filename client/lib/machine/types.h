// SPDX-License-Identifier: Apache-2.0
// Between what applications call a key of a bucket of types and the records there
// (node/data/group.h, node/data/typed.h).
#ifndef CLIENT_LIB_TYPES_H
#define CLIENT_LIB_TYPES_H

#include "base/arena.h"
#include "client/lib/machine/ask.h"
#include "node/data/group.h"

// Makes the request's key that of a record, and its value one of a text. What they point to then is
// in `bytes`. Refuses what is too long, and sets and hashes elsewhere.
void types_encode(struct ask *ask, struct buffer *bytes);

// What a record, as a scan gives it, amounts to. False: to nothing.
bool types_show_values(const struct quorate_item *record, struct arena *arena,
                       struct quorate_value *out);

// Shows all that a reply says in this way. Items are then named by their field or member, and those
// of another kind than was asked for are left out; where nothing else is there it is ERR_KIND.
void types_show_reply(const struct request *request, struct arena *arena, struct reply *reply);

#endif
