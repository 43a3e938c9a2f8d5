// SPDX-License-Identifier: Apache-2.0
#include "node/wire/role.h"

enum {
    ROLE_GUEST = 1,
    ROLE_GENERATION = 2,
    ROLE_TERM = 4,
    ROLE_RELAY = 8,
    ROLE_RELAYED = 16,
    ROLES = 31
};

void role_encode(const struct message *message, struct buffer *out)
{
    bool generation = message->generation > 1;
    bool term = message->term.number;
    bool relay = message->relay_count;
    bool relayed = message->coordinator;

    buffer_add_u8(out, (uint8_t)(message->guest * ROLE_GUEST | generation * ROLE_GENERATION |
                                 term * ROLE_TERM | relay * ROLE_RELAY | relayed * ROLE_RELAYED));
    if (generation)
        buffer_add_varint(out, message->generation);
    if (term) {
        buffer_add_varint(out, message->term.number);
        buffer_add_u64(out, message->term.life);
    }
    if (relay)
        buffer_add_u8(out, (uint8_t)message->relay_count);
    for (uint32_t i = 0; i < message->relay_count; i++)
        buffer_add_u64(out, message->relay_to[i]);
    if (relayed)
        buffer_add_u64(out, message->coordinator);
}

static void relay_decode(struct reader *reader, struct arena *arena, struct message *out)
{
    uint8_t count = reader_u8(reader);
    uint64_t *ids;

    if (count < 1 || count >= REPLICAS_MAX) {
        reader->failed = true;
        return;
    }
    if (!arena) {
        (void)reader_slice(reader, count * sizeof *ids);
        return;
    }
    ids = arena_alloc(arena, count * sizeof *ids);
    for (uint32_t i = 0; i < count; i++)
        ids[i] = reader_u64(reader);
    out->relay_to = ids;
    out->relay_count = count;
}

void role_decode(struct reader *reader, struct arena *arena, struct message *out)
{
    uint8_t role = reader_u8(reader);

    out->guest = role & ROLE_GUEST;
    out->generation = role & ROLE_GENERATION ? reader_varint(reader) : 1;
    if (role & ROLE_TERM) {
        out->term.number = reader_varint(reader);
        out->term.life = reader_u64(reader);
    }
    if (role & ROLE_RELAY)
        relay_decode(reader, arena, out);
    if (role & ROLE_RELAYED)
        out->coordinator = reader_u64(reader);
    if (role > ROLES || (role & ROLE_GENERATION && out->generation < 2) ||
        (role & ROLE_TERM && (!out->term.number || out->kind != MESSAGE_READ)) ||
        (role & (ROLE_RELAY | ROLE_RELAYED) && out->kind != MESSAGE_APPLY) ||
        (role & ROLE_RELAYED && (role & ROLE_RELAY || !out->coordinator)))
        reader->failed = true;
}
