// SPDX-License-Identifier: Apache-2.0
#include "node/data/group.h"

#include "base/err.h"
#include "node/data/item_mark.h"

static bool begins_with(struct slice bucket, const char *start)
{
    size_t size = strlen(start);

    return bucket.size > size && memcmp(bucket.data, start, size) == 0;
}

bool bucket_is_redis(struct slice bucket)
{
    return begins_with(bucket, "$redis.");
}

uint32_t bucket_database_bit(struct slice bucket)
{
    enum { OTHER = GROUP_DATABASES };
    uint32_t database = 0;

    for (size_t i = strlen("$redis."); i < bucket.size && database < OTHER; i++) {
        uint32_t digit = (uint32_t)bucket.data[i] - '0';

        database = digit < 10 ? database * 10 + digit : OTHER;
    }
    return 1U << (database < OTHER ? database : OTHER);
}

bool bucket_is_table(struct slice bucket)
{
    return begins_with(bucket, "$table.") || begins_with(bucket, "$index.");
}

const struct bucket_class *bucket_class_special(struct slice bucket)
{
    static const struct bucket_class redis = {
        .is_typed = true, .has_kinds = true, .is_lockable = true};
    static const struct bucket_class table = {.is_typed = true,
                                              .is_walkable = true,
                                              .locks_records = true,
                                              .is_led = true,
                                              .is_provisional = item_is_mark,
                                              .committed = item_mark_old,
                                              .is_placeholder = item_is_placeholder};
    static const struct bucket_class index = {
        .is_typed = true, .is_walkable = true, .is_led = true};
    static const struct bucket_class catalog = {.is_typed = true}, system = {.is_reserved = true};

    if (bucket_is_redis(bucket))
        return &redis;
    if (bucket_is_table(bucket))
        return begins_with(bucket, "$table.") ? &table : &index;
    return slice_is(bucket, "$tables") ? &catalog : &system;
}

bool bucket_is_internal(struct slice bucket)
{
    if (bucket_is_redis(bucket))
        return slice_is(bucket, "$redis.scripts");
    if (begins_with(bucket, "$table."))
        return slice_is(bucket, TRANSACT_BUCKET);
    return begins_with(bucket, "$");
}

void group_encode(struct slice group, struct slice rest, struct buffer *out)
{
    buffer_add_varint(out, group.size);
    buffer_add_slice(out, group);
    buffer_add_slice(out, rest);
}

int group_decode(struct slice key, struct slice *out_group, struct slice *out_rest)
{
    struct reader reader = reader_of(key);
    struct slice group = reader_slice(&reader, reader_varint(&reader));

    if (reader.failed)
        return ERR_INVALID;
    *out_group = group;
    *out_rest = slice_of(reader.at, reader_left(&reader));
    return 0;
}

enum group_kind group_kind_of(struct slice key)
{
    struct slice group, rest;

    if (key.size && key.data[0] < 0x80) // the length of the group takes one byte
        return key.size > 1u + key.data[0] ? (enum group_kind)key.data[1 + key.data[0]]
                                           : GROUP_TEXT;
    if (group_decode(key, &group, &rest) || !rest.size)
        return GROUP_TEXT;
    return (enum group_kind)rest.data[0];
}

struct slice group_name(struct slice bucket, struct slice key)
{
    struct slice group = key, rest;

    if (bucket_is_redis(bucket))
        (void)group_decode(key, &group, &rest);
    return group;
}

// The remainder of 64 bits followed by 16 zeros, divided by x^16 + x^12 + x^5 + 1. With
// D = x^-4 + x^-11 + x^-16, the quotient is bits / (1 + D), and 1 / (1 + D) equals
// (1 + D)(1 + D^2)(1 + D^4)(1 + D^8) within 64 bits. Squaring doubles each exponent.
static uint64_t crc16_of(uint64_t bits)
{
    bits ^= bits >> 4 ^ bits >> 11 ^ bits >> 16;
    bits ^= bits >> 8 ^ bits >> 22 ^ bits >> 32;
    bits ^= bits >> 16 ^ bits >> 44;
    bits ^= bits >> 32;
    return (bits << 12 ^ bits << 5 ^ bits) & 0xffff;
}

// CRC-16/XMODEM, eight bytes at a time. Its initial value is 0, so leading zeros change nothing and
// the first word may be short.
static uint32_t crc16(struct slice bytes)
{
    uint64_t head = 0, crc;
    size_t at = 0;

    for (; at < bytes.size % 8; at++)
        head = head << 8 | bytes.data[at];
    crc = at ? crc16_of(head) : 0;
    for (; at < bytes.size; at += 8)
        crc = crc16_of(crc << 48 ^ bytes_u64_big(bytes.data + at));
    return (uint32_t)crc;
}

struct slice group_tag(struct slice group)
{
    const uint8_t *open = group.size ? memchr(group.data, '{', group.size) : NULL;
    size_t left = open ? group.size - (size_t)(open - group.data) - 1 : 0;
    const uint8_t *close = left ? memchr(open + 1, '}', left) : NULL;

    return close && close > open + 1 ? slice_of(open + 1, (size_t)(close - open - 1)) : group;
}

__attribute__((flatten)) uint32_t group_slot(struct slice group)
{
    return crc16(group_tag(group)) & (SLOTS - 1);
}
