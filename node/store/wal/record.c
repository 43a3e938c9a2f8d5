// SPDX-License-Identifier: Apache-2.0
// Layouts and nothing else: what a record means is said where it is applied. Whatever is read here
// may be damaged or made by somebody else, so every size is compared before it is used.
#include "node/store/wal/record.h"

#include "base/check.h"
#include "base/err.h"
#include "base/rng.h"

#include <xxhash.h>

enum { SEGMENT_MAGIC = 0x47455351, TYPE_DEFERS = 128 };

static uint64_t sum_of(const uint8_t *data, size_t size)
{
    return XXH3_64bits(data, size);
}

void segment_header_put(const struct segment_header *header, uint8_t out[SEGMENT_HEADER_SIZE])
{
    memset(out, 0, SEGMENT_HEADER_SIZE);
    bytes_put_u32(out + 8, SEGMENT_MAGIC);
    bytes_put_u32(out + 12, STORE_FORMAT);
    bytes_put_u64(out + 16, header->segment);
    bytes_put_u64(out + 24, header->store);
    bytes_put_u64(out + 32, header->base);
    bytes_put_u64(out + 40, header->previous_end);
    bytes_put_u32(out + 48, header->salt);
    bytes_put_u64(out + 56, header->size);
    bytes_put_u64(out, sum_of(out + 8, SEGMENT_HEADER_SIZE - 8));
}

int segment_header_read(struct slice bytes, uint64_t segment, struct segment_header *out)
{
    const uint8_t *at = bytes.data;
    struct segment_header header;

    if (bytes.size < SEGMENT_HEADER_SIZE || bytes_u32(at + 8) != SEGMENT_MAGIC ||
        bytes_u64(at) != sum_of(at + 8, SEGMENT_HEADER_SIZE - 8))
        return ERR_DAMAGED;
    if (bytes_u32(at + 12) > STORE_FORMAT)
        return ERR_STALE;
    header.segment = bytes_u64(at + 16);
    header.store = bytes_u64(at + 24);
    header.base = bytes_u64(at + 32);
    header.previous_end = bytes_u64(at + 40);
    header.salt = bytes_u32(at + 48);
    header.size = bytes_u64(at + 56);
    if (header.segment != segment || header.base < header.previous_end)
        return ERR_DAMAGED;
    *out = header;
    return 0;
}

size_t group_size(size_t payload)
{
    return GROUP_HEADER_SIZE + ((payload + GROUP_ALIGN - 1) & ~(size_t)(GROUP_ALIGN - 1));
}

void group_seal(uint8_t *group, const struct group_header *header)
{
    bytes_put_u32(group + 8, header->salt);
    bytes_put_u32(group + 12, header->size);
    bytes_put_u64(group + 16, header->segment);
    bytes_put_u64(group + 24, header->position);
    bytes_put_u64(group + 32, header->mark);
    bytes_put_u64(group, sum_of(group + 8, group_size(header->size) - 8));
}

int group_read(struct slice bytes, const struct segment_header *segment, struct group_header *out,
               struct slice *out_payload)
{
    const uint8_t *at = bytes.data;
    struct group_header header;

    if (bytes.size < GROUP_HEADER_SIZE || bytes_u32(at + 8) != segment->salt ||
        !group_may_be(at, segment->segment))
        return ERR_DAMAGED;
    header = (struct group_header){segment->segment, bytes_u64(at + 24), bytes_u64(at + 32),
                                   bytes_u32(at + 12), segment->salt};
    if (group_size(header.size) > bytes.size ||
        bytes_u64(at) != sum_of(at + 8, group_size(header.size) - 8))
        return ERR_DAMAGED;
    *out = header;
    *out_payload = slice_of(at + GROUP_HEADER_SIZE, header.size);
    return 0;
}

static uint8_t *slice_put(uint8_t *at, struct slice bytes)
{
    return bytes.size ? (uint8_t *)memcpy(at, bytes.data, bytes.size) + bytes.size : at;
}

static void key_encode(const struct key *key, struct buffer *out)
{
    uint8_t *at = buffer_reserve(out, 17 + key->bucket.size + VARINT_SIZE_MAX + key->key.size);

    bytes_put_u64(at, key->low);
    bytes_put_u64(at + 8, key->high);
    at[16] = (uint8_t)key->bucket.size;
    at = bytes_put_varint(slice_put(at + 17, key->bucket), key->key.size);
    buffer_end_at(out, slice_put(at, key->key));
}

static void body_encode(const struct log_record *record, struct buffer *out)
{
    switch (record->type) {
    case LOG_APPLY:
        key_encode(&record->key, out);
        delta_encode(&record->delta, out);
        break;
    case LOG_REBUILD:
        key_encode(&record->key, out);
        object_encode(&record->object, out);
        break;
    case LOG_EXPIRE:
        buffer_add_u64(out, record->key.low);
        buffer_add_u64(out, record->key.high);
        buffer_add_u64(out, record->wall_ms);
        break;
    case LOG_SHARDS:
    case LOG_BORN:
    case LOG_FILL_END:
    case LOG_ERASE:
        buffer_add_u32(out, record->number);
        break;
    case LOG_FOLD:
    case LOG_FILL_BEGIN:
        buffer_add_u32(out, record->number);
        clock_encode(&record->clock, out);
        break;
    case LOG_FILL_ITEM:
        key_encode(&record->key, out);
        object_encode(&record->object, out);
        clock_encode(&record->clock, out);
        clock_encode(&record->dots, out);
        break;
    case LOG_FILL_PASS:
        buffer_add_slice(out, slice_of(record->tree_key, TREE_KEY_SIZE));
        clock_encode(&record->clock, out);
        break;
    case LOG_ACCEPTOR:
    case LOG_OPEN:
        buffer_add_u32(out, record->number);
        buffer_add_slice(out, record->value);
        break;
    case LOG_META:
        buffer_add_u8(out, (uint8_t)record->name.size);
        buffer_add_slice(out, record->name);
        buffer_add_slice(out, record->value);
        break;
    }
}

// A varint with the body's size precedes the body. The space left for it fits bodies of 16 KiB to
// 2 MiB, so those need not be moved.
void log_record_encode(const struct log_record *record, struct buffer *out)
{
    enum { GAP = 3 };
    size_t start = out->size + 1;
    size_t size, width = 1;
    bool defers = record->defers || record->delta.defers;

    buffer_add_u8(out, (uint8_t)(record->type | defers * TYPE_DEFERS));
    buffer_reserve(out, GAP);
    out->size += GAP;
    body_encode(record, out);
    size = out->size - start - GAP;
    for (size_t rest = size >> 7; rest; rest >>= 7)
        width += 1;
    buffer_reserve(out, VARINT_SIZE_MAX);
    if (width != GAP)
        memmove(out->data + start + width, out->data + start + GAP, size);
    out->size = start;
    buffer_add_varint(out, size);
    out->size += size;
}

static int key_decode(struct reader *reader, struct key *out)
{
    struct key key = {0};

    key.low = reader_u64(reader);
    key.high = reader_u64(reader);
    key.bucket = reader_slice(reader, reader_u8(reader));
    key.key = reader_slice(reader, reader_varint(reader));
    if (reader->failed || (key.bucket.size == 0) != (key.key.size == 0) ||
        key.key.size > KEY_SIZE_MAX)
        return ERR_PROTOCOL;
    *out = key;
    return 0;
}

// What stands behind the key: a delta or an object.
static int keyed_decode(struct reader *body, struct arena *arena, struct log_record *out)
{
    if (key_decode(body, &out->key) ||
        (out->type == LOG_APPLY ? delta_decode(body, arena, &out->delta)
                                : object_decode(body, arena, &out->object)))
        return ERR_PROTOCOL;
    return key_is_named(&out->key) || out->delta.count + out->object.count == 0 ? 0 : ERR_PROTOCOL;
}

// The records that hold clocks, which live in the arena.
static int clocks_decode(struct reader *body, struct arena *arena, struct log_record *out)
{
    out->clock = clock_in(arena);
    out->dots = clock_in(arena);
    if (out->type == LOG_FILL_ITEM && keyed_decode(body, arena, out))
        return ERR_PROTOCOL;
    if (out->type == LOG_FILL_BEGIN || out->type == LOG_FOLD)
        out->number = reader_u32(body);
    if (out->type == LOG_FILL_PASS) {
        struct slice key = reader_slice(body, TREE_KEY_SIZE);

        if (key.size)
            memcpy(out->tree_key, key.data, TREE_KEY_SIZE);
    }
    if (clock_decode(body, &out->clock))
        return ERR_PROTOCOL;
    if (out->type == LOG_FILL_ITEM)
        return clock_decode(body, &out->dots);
    return 0;
}

static int body_decode(struct reader *body, struct arena *arena, struct log_record *out)
{
    switch (out->type) {
    case LOG_APPLY:
    case LOG_REBUILD:
        return keyed_decode(body, arena, out);
    case LOG_FOLD:
    case LOG_FILL_BEGIN:
    case LOG_FILL_ITEM:
    case LOG_FILL_PASS:
        return clocks_decode(body, arena, out);
    case LOG_EXPIRE:
        out->key.low = reader_u64(body);
        out->key.high = reader_u64(body);
        out->wall_ms = reader_u64(body);
        return 0;
    case LOG_SHARDS:
    case LOG_BORN:
    case LOG_FILL_END:
    case LOG_ERASE:
        out->number = reader_u32(body);
        return 0;
    case LOG_ACCEPTOR:
    case LOG_OPEN:
        out->number = reader_u32(body);
        out->value = reader_slice(body, reader_left(body));
        return 0;
    case LOG_META:
        out->name = reader_slice(body, reader_u8(body));
        out->value = reader_slice(body, reader_left(body));
        return 0;
    }
    return ERR_PROTOCOL;
}

int log_record_decode(struct reader *reader, struct arena *arena, struct log_record *out)
{
    uint8_t type = reader_u8(reader);
    struct log_record record = {.type = (enum log_type)(type % TYPE_DEFERS)};
    struct reader body = reader_of(reader_slice(reader, reader_varint(reader)));

    if (reader->failed || body_decode(&body, arena, &record) || !reader_finished(&body))
        return ERR_PROTOCOL;
    if (record.type == LOG_APPLY)
        record.delta.defers = type & TYPE_DEFERS;
    else if (record.type == LOG_FILL_ITEM || record.type == LOG_FILL_PASS)
        record.defers = type & TYPE_DEFERS;
    else if (type & TYPE_DEFERS)
        return ERR_PROTOCOL;
    *out = record;
    return 0;
}

uint64_t record_seed(enum tree_table table, struct slice key)
{
    return XXH3_64bits_withSeed(key.data, key.size, rng_mix(table));
}

size_t record_begin(struct buffer *out)
{
    size_t at = out->size;

    buffer_add_u64(out, 0);
    buffer_add_u8(out, STORE_FORMAT);
    return at;
}

void record_seal(enum tree_table table, struct slice key, uint8_t *record, size_t size)
{
    check(size >= TREE_RECORD_HEADER_SIZE);
    bytes_put_u64(record, XXH3_64bits_withSeed(record + 8, size - 8, record_seed(table, key)));
}

int record_open(enum tree_table table, struct slice key, struct slice record, struct slice *out)
{
    if (record.size < TREE_RECORD_HEADER_SIZE ||
        bytes_u64(record.data) !=
            XXH3_64bits_withSeed(record.data + 8, record.size - 8, record_seed(table, key)))
        return ERR_DAMAGED;
    if (record.data[8] != STORE_FORMAT)
        return ERR_STALE;
    *out = slice_of(record.data + TREE_RECORD_HEADER_SIZE, record.size - TREE_RECORD_HEADER_SIZE);
    return 0;
}

void object_record_put(const struct key *key, const struct object *object, struct buffer *out)
{
    record_begin(out);
    buffer_add_u8(out, (uint8_t)key->bucket.size);
    buffer_add_slice(out, key->bucket);
    buffer_add_u16(out, (uint16_t)key->key.size);
    buffer_add_slice(out, key->key);
    object_encode(object, out);
}

int object_record_read(struct slice body, struct arena *arena, struct key *key, struct object *out)
{
    struct reader reader = reader_of(body);
    bool sound;

    key->bucket = reader_slice(&reader, reader_u8(&reader));
    key->key = reader_slice(&reader, reader_u16(&reader));
    sound = !reader.failed && (key->bucket.size == 0) == (key->key.size == 0) &&
            object_decode(&reader, arena, out) == 0 && reader_finished(&reader);
    return sound && (key_is_named(key) || out->count == 0) ? 0 : ERR_DAMAGED;
}

struct slice object_record_names(struct slice body, struct key *key)
{
    struct reader reader = reader_of(body);

    if (object_record_is_compressed(body))
        (void)reader_slice(&reader, COMPRESSED_MARK_SIZE);
    key->bucket = reader_slice(&reader, reader_u8(&reader));
    key->key = reader_slice(&reader, reader_u16(&reader));
    if (!reader.failed)
        return reader_slice(&reader, reader_left(&reader));
    key->bucket = key->key = (struct slice){0};
    return (struct slice){0};
}

void object_record_put_compressed(struct slice head, struct slice frame, uint8_t *out)
{
    out = mempcpy(out, head.data, TREE_RECORD_HEADER_SIZE);
    *out++ = 0;
    *out++ = FINALIZED_FORMAT;
    out = mempcpy(out, head.data + TREE_RECORD_HEADER_SIZE, head.size - TREE_RECORD_HEADER_SIZE);
    memcpy(out, frame.data, frame.size);
}

int record_get(struct tree *tree, enum tree_table table, struct slice key, struct slice *out)
{
    struct slice record;
    int err = tree->calls->get(tree, table, key, &record);

    return err ? err : record_open(table, key, record, out);
}

int record_put(struct tree *tree, enum tree_table table, struct slice key, uint8_t *record,
               size_t size)
{
    record_seal(table, key, record, size);
    return tree->calls->put(tree, table, key, slice_of(record, size));
}
