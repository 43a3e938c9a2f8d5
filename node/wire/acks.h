// SPDX-License-Identifier: Apache-2.0
// Acknowledgements of writes to one node, in one message. They are small and come in crowds: many
// writes become durable with one sync. The first is a message as ever, and each of the others takes
// two or three bytes behind it.
#ifndef NODE_WIRE_ACKS_H
#define NODE_WIRE_ACKS_H

#include "node/data/message.h"

// A message at the end of a buffer that further acknowledgements may join. Zeroed: there is none.
struct acks {
    bool open;
    size_t at;     // where it begins
    uint64_t last; // op
};

// Appends an `applied`. Before anything else is appended to the
// buffer, or any of it leaves, acks_end is called.
void acks_add(struct acks *acks, const struct message *applied, struct buffer *out);
void acks_end(struct acks *acks, struct buffer *out);

// After a message has been decoded: the next acknowledgement that it has brought takes its place.
// False: that was all.
bool acks_next(struct message *message);

#endif
