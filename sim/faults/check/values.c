// SPDX-License-Identifier: Apache-2.0
// Values carry their number and bytes that follow from it.
#include "base/array.h"
#include "sim/faults/check/users.h"

#include <stdlib.h>

enum { NUMBER_BYTES = 8 };

uint64_t users_value_new(struct values *values, struct asked *asked)
{
    values->count += 1;
    array_reserve(values->list, values->count, values->capacity, 1024);
    values->list[values->count] = (struct value_at){.asked = asked};
    return values->count;
}

void users_values_done(struct values *values)
{
    free(values->list);
}

void users_value_write(uint64_t number, uint64_t most, struct buffer *out)
{
    size_t size = NUMBER_BYTES + (size_t)(rng_mix(number + 77) % (most - NUMBER_BYTES + 1));
    size_t end = out->size + size;
    uint64_t filler = rng_mix(number);

    buffer_add_u64(out, number);
    while (out->size < end)
        buffer_add_u64(out, filler);
    out->size = end;
}

uint64_t users_value_number(struct slice value)
{
    uint8_t filler[NUMBER_BYTES];
    size_t rest, first;
    uint64_t number;

    if (value.size < NUMBER_BYTES)
        return VALUE_GARBAGE;
    number = bytes_u64(value.data);
    bytes_put_u64(filler, rng_mix(number));
    rest = value.size - NUMBER_BYTES;
    first = rest < NUMBER_BYTES ? rest : NUMBER_BYTES;
    // The filler repeats, so the rest equals itself shifted by one filler.
    if (memcmp(value.data + NUMBER_BYTES, filler, first) != 0 ||
        memcmp(value.data + NUMBER_BYTES, value.data + NUMBER_BYTES + first, rest - first) != 0)
        return VALUE_GARBAGE;
    return number;
}
