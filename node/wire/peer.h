// SPDX-License-Identifier: Apache-2.0
// What nodes say to each other, on a listener of its own: the framing of clients, but one-way
// notifications [2, name, [sum, body]] whose body (bin) has a compact layout and whose sum is the
// XXH3-64 of the body; of the spellings that MessagePack has for that, one is written and read. A
// connection begins with a hello (hello.h).
#ifndef NODE_WIRE_PEER_H
#define NODE_WIRE_PEER_H

#include "node/data/message.h"
#include "node/wire/decoder.h"

// Appends a message frame.
void peer_message_encode(const struct message *message, struct buffer *out);

// The message that begins here has a longer body than when it was encoded: the end of the buffer is
// the end of it now.
void peer_message_seal(struct buffer *out, size_t at);

// The bytes of the message at the beginning of what has arrived. ERR_AGAIN: it is not all there
// yet; ERR_PROTOCOL: that is no message; ERR_TOO_LARGE: one of more than PEER_FRAME_MAX bytes.
int peer_message_size(struct slice bytes, size_t *out);

// Whether a frame asks for a write or a read of one key; its name then. Good for a guess only:
// nobody has looked yet whether the frame is damaged.
bool peer_message_key(struct slice frame, struct key *out);

// ERR_DAMAGED when the body does not have its sum; ERR_METHOD for a kind that this build does not
// know (a newer peer: drop the message and go on); ERR_PROTOCOL for anything else. It is read in
// place: after a failure *out is good for nothing.
int peer_message_decode(struct slice frame, struct wire_decoder *decoder, struct message *out);

// An error as messages have it. One of a newer build is a fault that we know nothing about.
int peer_err_read(struct reader *reader);

#endif
