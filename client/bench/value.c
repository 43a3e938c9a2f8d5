// SPDX-License-Identifier: Apache-2.0
#include "client/bench/value.h"

#include "base/check.h"
#include "base/rng.h"

#include <stdlib.h>
#include <xxhash.h>

enum {
    MARK = 0x31766271, // "qbv1"
    AT_RUN = 4,
    AT_KEY = 8,
    AT_NUMBER = 16,
    AT_SUM = 24
};

void key_name(uint64_t key, uint8_t out[KEY_NAME_SIZE])
{
    (void)memcpy(out, "user", 4);
    (void)memset(out + 4, '0', KEY_NAME_SIZE - 4);
    for (unsigned i = KEY_NAME_SIZE; i > 4 && key; i--) {
        out[i - 1] = (uint8_t)('0' + key % 10);
        key /= 10;
    }
}

void values_init(struct values *values, uint32_t size_min, uint32_t size_max, uint32_t run)
{
    check(size_min <= size_max && size_max <= VALUE_SIZE_MAX);
    *values = (struct values){.size_min = size_min, .size_max = size_max, .run = run};
    values->filler = memory_new((size_t)size_max + VALUES_EXTRA);
}

bool values_init_lines(struct values *values, struct slice text)
{
    struct buffer lines = {0};

    *values = (struct values){.size_min = VALUE_SIZE_MAX};
    for (size_t at = 0; at < text.size;) {
        const uint8_t *end = memchr(text.data + at, '\n', text.size - at);
        struct slice line =
            slice_of(text.data + at, (end ? (size_t)(end - text.data) : text.size) - at);
        uint32_t size = line.size > VALUE_SIZE_MAX ? UINT32_MAX : (uint32_t)line.size;

        at += line.size + 1;
        if (!size)
            continue;
        buffer_add(&lines, &line, sizeof line);
        values->size_min = size < values->size_min ? size : values->size_min;
        values->size_max = size > values->size_max ? size : values->size_max;
    }
    values->lines = (struct slice *)lines.data;
    values->line_count = lines.size / sizeof *values->lines;
    return values->line_count && values->size_max <= VALUE_SIZE_MAX;
}

// Neighbouring lines tend to be alike, which would flatter a store that compresses neighbouring
// keys together. A large prime scatters the lines, and still uses each equally often.
static struct slice values_line(const struct values *values, uint64_t key)
{
    return values->lines[key % values->line_count * 2654435761U % values->line_count];
}

void values_done(struct values *values)
{
    free(values->filler);
    free(values->lines);
    *values = (struct values){0};
}

uint32_t values_size(const struct values *values, uint64_t key)
{
    uint64_t choices = (uint64_t)values->size_max - values->size_min + 1;

    if (values->line_count)
        return (uint32_t)values_line(values, key).size;
    if (choices == 1)
        return values->size_min;
    return values->size_min + (uint32_t)((rng_mix(key) >> 32) * choices >> 32);
}

// Of all but the place where it stands.
static uint64_t value_sum(const uint8_t *value, size_t size)
{
    return XXH3_64bits_withSeed(value + VALUE_HEADER, size - VALUE_HEADER,
                                XXH3_64bits(value, AT_SUM));
}

void values_write(const struct values *values, uint64_t key, uint64_t number, uint8_t *out)
{
    uint32_t size = values_size(values, key);
    uint64_t seed = rng_mix(rng_mix(rng_mix(key) + number) + values->run);
    uint32_t at = 0;

    if (values->line_count) {
        (void)memcpy(out, values_line(values, key).data, size);
        return;
    }
    for (; at + 8 <= size; at += 8)
        bytes_put_u64(out + at, rng_mix(seed + at));
    for (; at < size; at++)
        out[at] = (uint8_t)rng_mix(seed + at);
    if (size < VALUE_HEADER)
        return;
    bytes_put_u32(out, MARK);
    bytes_put_u32(out + AT_RUN, values->run);
    bytes_put_u64(out + AT_KEY, key);
    bytes_put_u64(out + AT_NUMBER, number);
    bytes_put_u64(out + AT_SUM, value_sum(out, size));
}

const char *value_fault_text(enum value_fault fault)
{
    static const char *const texts[] = {
        [VALUE_RIGHT] = "right",
        [VALUE_FOREIGN] = "not written by this program",
        [VALUE_TORN] = "checksum mismatch",
        [VALUE_OTHER_KEY] = "the value of another key",
    };

    check((unsigned)fault < VALUE_FAULTS);
    return texts[fault];
}

struct value_seen value_look(struct slice value, uint64_t key)
{
    struct value_seen seen = {.fault = VALUE_RIGHT};

    if (value.size < VALUE_HEADER || bytes_u32(value.data) != MARK)
        seen.fault = VALUE_FOREIGN;
    else if (bytes_u64(value.data + AT_SUM) != value_sum(value.data, value.size))
        seen.fault = VALUE_TORN;
    else if (bytes_u64(value.data + AT_KEY) != key)
        seen.fault = VALUE_OTHER_KEY;
    if (seen.fault)
        return seen;
    seen.run = bytes_u32(value.data + AT_RUN);
    seen.number = bytes_u64(value.data + AT_NUMBER);
    return seen;
}
