// SPDX-License-Identifier: Apache-2.0
// Ops are given one after the other, so each is written as its distance from the one before.
#include "node/wire/acks.h"

#include "node/wire/peer.h"

enum { ACKS_SIZE_MAX = 64 << 10 }; // bytes; while a peer reads nothing, they go on gathering

// Near numbers are small ones, whichever is the greater.
static uint64_t distance_write(uint64_t from, uint64_t to)
{
    uint64_t distance = to - from;

    return distance << 1 ^ (distance >> 63 ? UINT64_MAX : 0);
}

static uint64_t distance_pass(uint64_t from, uint64_t written)
{
    return from + (written >> 1 ^ (written & 1 ? UINT64_MAX : 0));
}

void acks_end(struct acks *acks, struct buffer *out)
{
    if (acks->open)
        peer_message_seal(out, acks->at);
    acks->open = false;
}

void acks_add(struct acks *acks, const struct message *applied, struct buffer *out)
{
    if (acks->open && out->size - acks->at < ACKS_SIZE_MAX) {
        buffer_add_varint(out, distance_write(acks->last, applied->op));
        buffer_add_u8(out, (uint8_t)-applied->err);
    } else {
        acks_end(acks, out);
        acks->open = true;
        acks->at = out->size;
        peer_message_encode(applied, out);
    }
    acks->last = applied->op;
}

bool acks_next(struct message *message)
{
    struct reader reader = reader_of(message->payload);

    if (message->kind != MESSAGE_APPLIED || !message->payload.size)
        return false;
    message->op = distance_pass(message->op, reader_varint(&reader));
    message->err = peer_err_read(&reader);
    message->payload = slice_of(reader.at, reader_left(&reader));
    return true;
}
