// SPDX-License-Identifier: Apache-2.0
#include "node/data/feed/feed_ask.h"

#include "base/err.h"

enum { SHARD_SIZE_MIN = 3 };

static void sized_write(struct slice bytes, struct buffer *out)
{
    buffer_add_varint(out, bytes.size);
    buffer_add_slice(out, bytes);
}

static uint32_t number_read(struct reader *reader, uint64_t max)
{
    uint64_t number = reader_varint(reader);

    reader->failed |= number > max;
    return reader->failed ? 0 : (uint32_t)number;
}

static struct slice sized_read(struct reader *reader, uint32_t size_max)
{
    return reader_slice(reader, number_read(reader, size_max));
}

static void shard_write(const struct feed_shard *shard, struct table *previous, struct buffer *out)
{
    buffer_add_varint(out, shard->shard);
    buffer_add_u8(out, (uint8_t)shard->outcome);
    cursor_place_encode(&shard->place, previous, out);
}

void feed_ask_encode(const struct feed_ask *ask, struct buffer *out)
{
    buffer_add_u8(out, ask->wants_clocks);
    buffer_add_varint(out, ask->epoch);
    buffer_add_varint(out, ask->shards);
    sized_write(ask->bucket, out);
    sized_write(ask->prefix, out);
    buffer_add_varint(out, ask->keys_max);
    buffer_add_varint(out, ask->bytes_max);
    buffer_add_varint(out, ask->count);
    for (uint32_t i = 0; i < ask->count; i++)
        shard_write(&ask->list[i], NULL, out);
    buffer_add_slice(out, ask->events);
}

void feed_list_encode(const struct feed_ask *ask, struct sections *out)
{
    struct table previous = {0};

    buffer_add_varint(&out->bytes, ask->count);
    sections_end(out);
    for (uint32_t i = 0; i < ask->count; i++) {
        shard_write(&ask->list[i], &previous, &out->bytes);
        sections_end(out);
    }
    table_done(&previous);
}

static int list_read(struct reader *reader, struct table *previous, struct arena *arena,
                     struct feed_ask *ask)
{
    ask->count = number_read(reader, ask->shards);
    if (reader->failed || ask->count > reader_left(reader) / SHARD_SIZE_MIN)
        return ERR_PROTOCOL;
    ask->list = arena_alloc(arena, ask->count * sizeof *ask->list);
    for (uint32_t i = 0; i < ask->count; i++) {
        ask->list[i].shard = number_read(reader, ask->shards - 1);
        ask->list[i].outcome = (enum feed_outcome)number_read(reader, FED_LOST);
        if (cursor_place_decode(reader, previous, arena, &ask->list[i].place) ||
            (i > 0 && ask->list[i].shard <= ask->list[i - 1].shard))
            return ERR_PROTOCOL;
    }
    return 0;
}

int feed_list_decode(struct slice bytes, struct arena *arena, struct feed_ask *ask)
{
    struct reader reader = reader_of(bytes);
    struct table previous = {0};
    int err = list_read(&reader, &previous, arena, ask);

    table_done(&previous);
    return err || !reader_finished(&reader) ? ERR_PROTOCOL : 0;
}

int feed_ask_decode(struct slice bytes, struct arena *arena, struct feed_ask *out)
{
    struct reader reader = reader_of(bytes);
    struct feed_ask ask;

    ask.wants_clocks = number_read(&reader, 1);
    ask.epoch = reader_varint(&reader);
    ask.shards = number_read(&reader, SHARDS_MAX);
    ask.bucket = sized_read(&reader, BUCKET_SIZE_MAX);
    ask.prefix = sized_read(&reader, KEY_SIZE_MAX);
    ask.keys_max = number_read(&reader, FEED_EVENTS_MAX);
    ask.bytes_max = number_read(&reader, UINT32_MAX);
    if (list_read(&reader, NULL, arena, &ask))
        return ERR_PROTOCOL;
    ask.events = reader_slice(&reader, reader_left(&reader));
    *out = ask;
    return 0;
}

void feed_record_encode(const struct feed_record *record, struct buffer *out)
{
    const struct feed_event *event = &record->event;

    buffer_add_u8(out, (uint8_t)(record->is_quiet ? FEED_DELETE : event->kind));
    if (event->kind == FEED_PUT) {
        buffer_add_u16(out, (uint16_t)event->hash);
        sized_write(event->bucket, out);
        sized_write(event->key, out);
        object_encode(&record->object, out);
    } else if (event->kind == FEED_MARK) {
        cursor_provisional_encode(&record->provisional, out);
    } else {
        buffer_add_u16(out, (uint16_t)event->first);
        buffer_add_u16(out, (uint16_t)event->last);
        buffer_add_u8(out, (uint8_t)event->reason);
    }
}

int feed_record_decode(struct reader *reader, struct arena *arena, struct feed_record *out)
{
    struct feed_event *event = &out->event;

    *event = (struct feed_event){.kind = (enum feed_event_kind)number_read(reader, FEED_MARK)};
    out->is_quiet = event->kind == FEED_DELETE;
    if (out->is_quiet)
        event->kind = FEED_PUT;
    if (event->kind == FEED_MARK)
        return cursor_provisional_next(reader, &out->provisional) ? 0 : ERR_PROTOCOL;
    if (event->kind != FEED_PUT) {
        event->first = reader_u16(reader);
        event->last = reader_u16(reader);
        event->reason = (enum feed_reason)number_read(reader, FEED_UNREACHABLE);
        return reader->failed ? ERR_PROTOCOL : 0;
    }
    event->hash = reader_u16(reader);
    event->bucket = sized_read(reader, BUCKET_SIZE_MAX);
    event->key = sized_read(reader, KEY_SIZE_MAX);
    if (!event->bucket.size || !event->key.size)
        return ERR_PROTOCOL;
    return object_decode(reader, arena, &out->object);
}
