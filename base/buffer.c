// SPDX-License-Identifier: Apache-2.0
#include "base/buffer.h"

#include "base/check.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum { BUFFER_MIN = 64, DOUBLED_MAX = 1 << 20, SLACK = 4 << 10 };

void buffer_done(struct buffer *buffer)
{
    if (buffer->data) // most are empty, and the sanitizers record a stack even for free(NULL)
        free(buffer->data);
    *buffer = (struct buffer){0};
}

void buffer_grow(struct buffer *buffer, size_t extra)
{
    size_t need = buffer->size + extra;
    size_t capacity = buffer->capacity ? buffer->capacity : BUFFER_MIN;

    check(need >= extra);
    if (need > DOUBLED_MAX) { // memory limits count the capacity, so little of it may be unused
        capacity += capacity / 4;
        capacity = capacity < need + SLACK ? need + SLACK : capacity;
    }
    while (capacity < need)
        capacity *= 2;
    buffer->data = memory_grow(buffer->data, capacity);
    buffer->capacity = capacity;
}

void buffer_add_format(struct buffer *buffer, const char *format, ...)
{
    va_list args;
    va_list again;
    char brief[128]; // most texts fit, and are then formatted only once
    char *end;
    int size;

    va_start(args, format);
    va_copy(again, args);
    size = vsnprintf(brief, sizeof brief, format, args);
    va_end(args);
    check(size >= 0);
    end = (char *)buffer_reserve(buffer, (size_t)size + 1);
    if ((size_t)size < sizeof brief)
        memcpy(end, brief, (size_t)size + 1);
    else
        vsnprintf(end, (size_t)size + 1, format, again);
    va_end(again);
    buffer->size += (size_t)size;
}

void buffer_drop(struct buffer *buffer, size_t size)
{
    check(size <= buffer->size);
    if (size && size < buffer->size)
        memmove(buffer->data, buffer->data + size, buffer->size - size);
    buffer->size -= size;
}

// Joins the seven low bits of each byte.
static uint64_t septets_join(uint64_t word)
{
    word = (word & 0x007f007f007f007f) | (word & 0x7f007f007f007f00) >> 1;
    word = (word & 0x00003fff00003fff) | (word & 0x3fff00003fff0000) >> 2;
    return (word & 0x000000000fffffff) | (word & 0x0fffffff00000000) >> 4;
}

static struct varint varint_read_any(struct slice bytes)
{
    uint64_t word = bytes.size >= sizeof word ? bytes_u64(bytes.data) : UINT64_MAX;
    uint64_t ends = ~word & 0x8080808080808080, value = 0;
    size_t last = ends ? (size_t)__builtin_ctzll(ends) / 8 : 0;

    if (last && bytes.data[last]) // two to eight bytes, without padding
        return (struct varint){septets_join(word & (ends - 1)), last + 1};
    if (!ends && bytes.size > 8 && (int8_t)bytes.data[8] > 0) // nine, as the ids of operations
        return (struct varint){septets_join(word) | (uint64_t)bytes.data[8] << 56, 9};
#pragma GCC unroll 10
    for (size_t i = 0; i < VARINT_SIZE_MAX; i++) {
        if (i == bytes.size)
            break;
        uint8_t byte = bytes.data[i];

        value |= (uint64_t)(byte & 0x7f) << (7 * i);
        if (byte >= 0x80)
            continue;
        if ((i > 0 && byte == 0) || (i == VARINT_SIZE_MAX - 1 && byte > 1)) // padded, too large
            break;
        return (struct varint){value, i + 1};
    }
    return (struct varint){0};
}

struct varint varint_read(struct slice bytes)
{
    const uint8_t *at = bytes.data;

    if (bytes.size >= 2 && (int8_t)at[1] > 0 && at[0] >= 0x80) // two bytes, as most sizes
        return (struct varint){(at[0] & 0x7fU) | (uint64_t)at[1] << 7, 2};
    return varint_read_any(bytes);
}
