// SPDX-License-Identifier: Apache-2.0
// A copy of a message that outlives its event, for the kinds that message_fetch knows.
#ifndef NODE_CORE_FETCH_KEPT_H
#define NODE_CORE_FETCH_KEPT_H

#include "node/data/message.h"

struct kept_message {
    struct message message; // its slices and pointers are void
    struct buffer bytes;    // what they referred to
};

void message_keep(const struct message *message, struct kept_message *out);

// The message, wholly in the arena.
const struct message *message_restore(const struct kept_message *kept, struct arena *arena);

#endif
