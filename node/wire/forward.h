// SPDX-License-Identifier: Apache-2.0
// The bodies of the peer messages that carry a forwarded request and its reply.
#ifndef NODE_WIRE_FORWARD_H
#define NODE_WIRE_FORWARD_H

#include "node/data/message.h"
#include "node/wire/decoder.h"

// Appends a varint size and the bytes.
static inline void write_sized(struct slice bytes, struct buffer *out)
{
    buffer_add_varint(out, bytes.size);
    buffer_add_slice(out, bytes);
}

void forward_encode(const struct message *message, struct buffer *out);
void forwarded_encode(const struct reply *reply, struct buffer *out);

// Both read to the end of the body. The errors are those of peer_message_decode.
int forward_decode(struct reader *reader, struct wire_decoder *decoder, struct message *out);
int forwarded_decode(struct reader *reader, struct wire_decoder *decoder, struct message *out);

#endif
