// SPDX-License-Identifier: Apache-2.0
#include "node/core/fetch/kept.h"

#include "base/check.h"

// A page that was received still has its bytes in `payload`.
void message_keep(const struct message *message, struct kept_message *out)
{
    *out = (struct kept_message){.message = *message};
    buffer_reserve(&out->bytes, 1);
    buffer_add_slice(&out->bytes, message->payload);
    if (message_has(message, BODY_REPLICA)) {
        buffer_add_slice(&out->bytes, message->replica.bucket);
        buffer_add_slice(&out->bytes, message->replica.key);
        buffer_add_slice(&out->bytes, message->replica.after);
        for (uint32_t i = 0; i < message->replica.relay_count; i++)
            buffer_add_u64(&out->bytes, message->replica.relay_to[i]);
    }
    if (message->kind == MESSAGE_APPLY)
        delta_encode(&message->replica.delta, &out->bytes);
    else if (message->kind == MESSAGE_SYNC)
        need_encode_sync(message->need, &out->bytes);
    else if (message->kind == MESSAGE_FILL)
        need_encode_fill(message->need, &out->bytes);
}

static const struct need *need_restore(enum message_kind kind, struct reader *reader,
                                       struct arena *arena)
{
    struct need *need = arena_new(arena, sizeof *need);

    check((kind == MESSAGE_SYNC ? need_decode_sync : need_decode_fill)(reader, arena, need) == 0);
    return need;
}

static const struct page *page_restore(struct slice encoded, struct arena *arena)
{
    struct page *page = arena_new(arena, sizeof *page);
    struct reader reader = reader_of(encoded);

    check(page_decode(&reader, arena, page) == 0);
    return page;
}

const struct message *message_restore(const struct kept_message *kept, struct arena *arena)
{
    struct reader reader = reader_of(arena_copy(arena, buffer_slice(&kept->bytes)));
    struct message *message = arena_alloc(arena, sizeof *message);

    *message = kept->message;
    message->payload = reader_slice(&reader, message->payload.size);
    if (message_has(message, BODY_REPLICA)) {
        struct replica_params *replica = &message->replica;
        uint64_t *relay_to = arena_alloc(arena, (replica->relay_count + 1) * sizeof *relay_to);

        replica->bucket = reader_slice(&reader, replica->bucket.size);
        replica->key = reader_slice(&reader, replica->key.size);
        replica->after = reader_slice(&reader, replica->after.size);
        for (uint32_t i = 0; i < replica->relay_count; i++)
            relay_to[i] = reader_u64(&reader);
        replica->relay_to = relay_to;
    }
    if (message->kind == MESSAGE_APPLY)
        check(delta_decode(&reader, arena, &message->replica.delta) == 0);
    if (message_has(message, BODY_NEED))
        message->need = need_restore(message->kind, &reader, arena);
    if (message_has(message, BODY_PAGE) && message->page)
        message->page = page_restore(message->payload, arena);
    return message;
}
