// SPDX-License-Identifier: Apache-2.0
// MessagePack where it is known what stands where: read without a tree of values, and written into
// room that was reserved for all of it. For the frames that most requests and replies are.
#ifndef NODE_WIRE_FLAT_H
#define NODE_WIRE_FLAT_H

#include "base/bytes.h"
#include "base/text.h"
#include "node/data/clock.h"

enum { FLAT_NIL = 0xc0, FLAT_FALSE = 0xc2, FLAT_TRUE = 0xc3 };

// ---- reading: what is not as wanted fails the reader --------------------------------------------

// Whether this byte follows; passes it.
static inline bool flat_pass(struct reader *reader, uint8_t byte)
{
    if (reader_left(reader) == 0 || *reader->at != byte)
        return false;
    reader->at += 1;
    return true;
}

// The same of a short text.
static inline bool flat_pass_text(struct reader *reader, const char *text)
{
    size_t size = strlen(text);

    if (reader_left(reader) <= size || *reader->at != (0xa0 | size) ||
        memcmp(reader->at + 1, text, size) != 0)
        return false;
    reader->at += 1 + size;
    return true;
}

// A whole number.
static inline uint64_t flat_read_long(struct reader *reader)
{
    uint8_t first = reader_u8(reader);
    struct slice bytes;
    uint64_t number = 0;

    if (first < 0x80)
        return first;
    reader->failed |= first < 0xcc || first > 0xcf;
    bytes = reader_slice(reader, (size_t)1 << (first & 3));
    if (bytes.size == 8)
        return bytes_u64_big(bytes.data);
    for (size_t i = 0; i < bytes.size; i++)
        number = number << 8 | bytes.data[i];
    return number;
}

static inline uint32_t flat_read_number(struct reader *reader)
{
    uint64_t number = flat_read_long(reader);

    reader->failed |= number > UINT32_MAX;
    return (uint32_t)number;
}

// Text or binary, that is not empty.
static inline struct slice flat_read_name(struct reader *reader, size_t size_max)
{
    uint8_t first = reader_u8(reader);
    size_t size = first & 0x1f;

    if (first == 0xc4 || first == 0xd9) {
        size = reader_u8(reader);
    } else if (first == 0xc5 || first == 0xda) {
        size = (size_t)reader_u8(reader) << 8;
        size |= reader_u8(reader);
    } else {
        reader->failed |= (first & 0xe0) != 0xa0;
    }
    reader->failed |= size == 0 || size > size_max;
    return reader_slice(reader, size);
}

// Binary of any size.
static inline struct slice flat_read_bin(struct reader *reader)
{
    uint8_t first = reader_u8(reader);
    size_t size = 0;

    reader->failed |= first < 0xc4 || first > 0xc6;
    for (unsigned left = 1U << (first & 3); left > 0 && !reader->failed; left--)
        size = size << 8 | reader_u8(reader);
    return reader_slice(reader, size);
}

static inline bool flat_read_bool(struct reader *reader)
{
    uint8_t first = reader_u8(reader);

    reader->failed |= first != FLAT_FALSE && first != FLAT_TRUE;
    return first == FLAT_TRUE;
}

static inline void flat_expect(struct reader *reader, uint8_t byte)
{
    reader->failed |= !flat_pass(reader, byte);
}

static inline void flat_expect_text(struct reader *reader, const char *text)
{
    reader->failed |= !flat_pass_text(reader, text);
}

// ---- writing: each returns where the next value goes --------------------------------------------

// A short text whose size is known when compiled: the name of a field.
static inline uint8_t *flat_text(uint8_t *at, const char *text)
{
    size_t size = strlen(text);

    *at = (uint8_t)(0xa0 | size);
    memcpy(at + 1, text, size);
    return at + 1 + size;
}

// The lowest `size` bytes of the number behind `first`.
static inline uint8_t *flat_big(uint8_t *at, uint8_t first, uint64_t number, unsigned size)
{
    uint64_t big = number << (64 - 8 * size);
    uint8_t bytes[8];

    bytes_put_u64_big(bytes, big);
    *at = first;
    memcpy(at + 1, bytes, size);
    return at + 1 + size;
}

static inline uint8_t *flat_number(uint8_t *at, uint64_t number)
{
    if (number < 0x80)
        *at++ = (uint8_t)number;
    else if (number <= UINT8_MAX)
        at = flat_big(at, 0xcc, number, 1);
    else if (number <= UINT16_MAX)
        at = flat_big(at, 0xcd, number, 2);
    else if (number <= UINT32_MAX)
        at = flat_big(at, 0xce, number, 4);
    else
        at = flat_big(at, 0xcf, number, 8);
    return at;
}

static inline uint8_t *flat_bin(uint8_t *at, struct slice bytes)
{
    if (bytes.size <= UINT8_MAX)
        at = flat_big(at, 0xc4, bytes.size, 1);
    else if (bytes.size <= UINT16_MAX)
        at = flat_big(at, 0xc5, bytes.size, 2);
    else
        at = flat_big(at, 0xc6, bytes.size, 4);
    if (bytes.size)
        memcpy(at, bytes.data, bytes.size);
    return at + bytes.size;
}

// "actor:counter", or nil for none
static inline uint8_t *flat_dot(uint8_t *at, struct dot dot)
{
    uint8_t digits[20];
    uint8_t *first = digits + sizeof digits;
    uint64_t left = dot.counter;
    size_t size;

    if (left == 0) {
        *at = FLAT_NIL;
        return at + 1;
    }
    do {
        *--first = (uint8_t)('0' + left % 10);
        left /= 10;
    } while (left);
    size = (size_t)(digits + sizeof digits - first);
    if (TEXT_ID_SIZE + 1 + size < 32)
        *at++ = (uint8_t)(0xa0 | (TEXT_ID_SIZE + 1 + size));
    else // as pack_raw does, which knows no lengths of 8 bits
        at = flat_big(at, 0xda, TEXT_ID_SIZE + 1 + size, 2);
    text_write_id(dot.actor, at);
    at[TEXT_ID_SIZE] = ':';
    memcpy(at + TEXT_ID_SIZE + 1, first, size);
    return at + TEXT_ID_SIZE + 1 + size;
}

// 16 hex digits
static inline uint8_t *flat_id(uint8_t *at, uint64_t id)
{
    *at = 0xa0 | TEXT_ID_SIZE;
    text_write_id(id, at + 1);
    return at + 1 + TEXT_ID_SIZE;
}

static inline uint8_t *flat_array(uint8_t *at, uint32_t count)
{
    if (count < 16)
        *at++ = (uint8_t)(0x90 | count);
    else if (count <= UINT16_MAX)
        at = flat_big(at, 0xdc, count, 2);
    else
        at = flat_big(at, 0xdd, count, 4);
    return at;
}

#endif
