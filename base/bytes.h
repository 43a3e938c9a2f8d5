// SPDX-License-Identifier: Apache-2.0
// Integers at a place in memory, wherever it is aligned: little-endian, or big-endian where bytes
// are sorted. Each is one instruction; where they are written byte by byte gcc 12 may make dozens.
#ifndef BASE_BYTES_H
#define BASE_BYTES_H

#include <endian.h>
#include <stdint.h>
#include <string.h>

static inline void bytes_put_u16(uint8_t *at, uint16_t value)
{
    value = htole16(value);
    memcpy(at, &value, sizeof value);
}

static inline void bytes_put_u32(uint8_t *at, uint32_t value)
{
    value = htole32(value);
    memcpy(at, &value, sizeof value);
}

static inline void bytes_put_u64(uint8_t *at, uint64_t value)
{
    value = htole64(value);
    memcpy(at, &value, sizeof value);
}

static inline uint16_t bytes_u16(const uint8_t *at)
{
    uint16_t value;

    memcpy(&value, at, sizeof value);
    return le16toh(value);
}

static inline uint32_t bytes_u32(const uint8_t *at)
{
    uint32_t value;

    memcpy(&value, at, sizeof value);
    return le32toh(value);
}

static inline uint64_t bytes_u64(const uint8_t *at)
{
    uint64_t value;

    memcpy(&value, at, sizeof value);
    return le64toh(value);
}

enum { VARINT_SIZE_MAX = 10 };

// LEB128. Returns where it ends.
static inline uint8_t *bytes_put_varint(uint8_t *at, uint64_t value)
{
    for (; value >= 0x80; value >>= 7)
        *at++ = (uint8_t)(value | 0x80);
    *at = (uint8_t)value;
    return at + 1;
}

static inline void bytes_put_u32_big(uint8_t *at, uint32_t value)
{
    bytes_put_u32(at, __builtin_bswap32(value));
}

static inline uint32_t bytes_u32_big(const uint8_t *at)
{
    return __builtin_bswap32(bytes_u32(at));
}

static inline void bytes_put_u64_big(uint8_t *at, uint64_t value)
{
    bytes_put_u64(at, __builtin_bswap64(value));
}

static inline uint64_t bytes_u64_big(const uint8_t *at)
{
    return __builtin_bswap64(bytes_u64(at));
}

#endif
