// SPDX-License-Identifier: Apache-2.0
#include "client/lib/machine/types.h"

#include "base/err.h"
#include "client/lib/machine/result.h"
#include "node/data/typed.h"
#include "node/data/typed_text.h"

static void rest_add(const struct ask *ask, struct buffer *out)
{
    if (ask->kind == GROUP_TEXT)
        return;
    buffer_add_u8(out, (uint8_t)ask->kind);
    buffer_add_slice(out, ask->field);
}

// Turns the bounds of a range from names into rests, which follow the key in `bytes`.
static void bounds_encode(struct ask *ask, struct buffer *bytes)
{
    struct request *request = &ask->request;
    size_t from = bytes->size;
    size_t to = from + 1 + request->list.from.size;

    ask_measure_most(ask, "lower bound", request->list.from.size, GROUP_SIZE_MAX);
    ask_measure_most(ask, "upper bound", request->list.to.size, GROUP_SIZE_MAX);
    buffer_add_u8(bytes, (uint8_t)ask->kind);
    buffer_add_slice(bytes, request->list.from);
    buffer_add_u8(bytes, (uint8_t)(ask->kind + (request->list.to.size == 0)));
    buffer_add_slice(bytes, request->list.to);
    request->list.from = slice_of(bytes->data + from, to - from);
    request->list.to = slice_of(bytes->data + to, bytes->size - to);
}

void types_encode(struct ask *ask, struct buffer *bytes)
{
    struct request *request = &ask->request;
    struct buffer rest = {0};
    size_t key_size;

    if (!bucket_is_redis(request->bucket)) {
        ask_refuse(ask, ERR_INVALID, "counters, sets and hashes are in buckets named $redis.NAME");
        return;
    }
    rest_add(ask, &rest);
    if (rest.size)
        ask_measure_most(ask, "key with its field", request->key.size + ask->field.size,
                         GROUP_SIZE_MAX - 1);
    else
        ask_measure_most(ask, "key", request->key.size, GROUP_SIZE_MAX);
    group_encode(request->key, buffer_slice(&rest), bytes);
    buffer_done(&rest);
    key_size = bytes->size;
    if (request->method == METHOD_PUT)
        typed_write_text(request->write.value, bytes);
    if (request_is_ordered(request))
        bounds_encode(ask, bytes);
    request->key = slice_of(bytes->data, key_size);
    if (request->method == METHOD_PUT)
        request->write.value = slice_of(bytes->data + key_size, bytes->size - key_size);
}

bool types_show_values(const struct quorate_item *record, struct arena *arena,
                       struct quorate_value *out)
{
    struct version *versions = arena_new(arena, record->value_count * sizeof *versions);
    struct version shown;

    for (size_t i = 0; i < record->value_count; i++) {
        const struct quorate_value *value = &record->values[i];

        versions[i] = (struct version){.dot = {value->dot.actor, value->dot.counter},
                                       .stamp = value->stamp,
                                       .expires_ms = value->expires_ms,
                                       .value = slice_of_bytes(value->value)};
    }
    if (!typed_text_of(versions, (uint32_t)record->value_count, arena, &shown))
        return false;
    *out = (struct quorate_value){.value = bytes_of_slice(shown.value),
                                  .dot = {shown.dot.actor, shown.dot.counter},
                                  .stamp = shown.stamp,
                                  .stamp_ms = shown.stamp >> 16,
                                  .expires_ms = shown.expires_ms};
    return true;
}

void types_show_reply(const struct request *request, struct arena *arena, struct reply *reply)
{
    typed_text_reply(reply, arena);
    if (reply->method == METHOD_GROUP && !reply->err)
        typed_text_page(reply, request->key.data[request->key.size - 1], !request->list.after.size,
                        arena);
}
