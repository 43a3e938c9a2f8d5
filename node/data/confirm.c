// SPDX-License-Identifier: Apache-2.0
#include "node/data/confirm.h"

#include "base/rng.h"
#include "node/data/key.h"

uint64_t versions_sum(const struct version *versions, uint32_t count)
{
    uint64_t sum = count;

    for (uint32_t i = 0; i < count; i++)
        sum += rng_mix(versions[i].dot.actor ^ rng_mix(versions[i].dot.counter));
    return sum;
}

uint64_t clock_sum(const struct clock *clock)
{
    uint64_t sum = clock->count;

    for (uint32_t i = 0; i < clock->count; i++) {
        const struct run *run = &clock->runs[i];

        sum += rng_mix(run->actor ^ rng_mix(run->first ^ rng_mix(run->last)));
    }
    return sum;
}

void confirm_encode(const struct confirm *confirm, struct buffer *out)
{
    uint8_t *at = buffer_reserve(out, 2 * (VARINT_SIZE_MAX + sizeof(uint64_t)) + 1 +
                                          confirm->bucket.size + confirm->key.size);

    at = bytes_put_varint(at, confirm->generation);
    bytes_put_u64(at, confirm->versions);
    bytes_put_u64(at + 8, confirm->context);
    at[16] = (uint8_t)confirm->bucket.size;
    memcpy(at + 17, confirm->bucket.data, confirm->bucket.size);
    at = bytes_put_varint(at + 17 + confirm->bucket.size, confirm->key.size);
    memcpy(at, confirm->key.data, confirm->key.size);
    buffer_end_at(out, at + confirm->key.size);
}

bool confirm_next(struct reader *question, struct confirm *out)
{
    if (!reader_left(question))
        return false;
    out->generation = reader_varint(question);
    out->versions = reader_u64(question);
    out->context = reader_u64(question);
    out->bucket = reader_slice(question, reader_u8(question));
    out->key = reader_slice(question, reader_varint(question));
    return !question->failed;
}

void confirmed_encode(const struct confirmed *confirmed, struct buffer *out)
{
    buffer_add_u8(out, (uint8_t)confirmed->state);
    if (confirmed->state < CONFIRMED_SEEN)
        return;
    buffer_add_varint(out, confirmed->bytes.size);
    buffer_add_slice(out, confirmed->bytes);
}

struct confirmed confirmed_next(struct reader *answer)
{
    struct confirmed confirmed = {(enum confirmed_state)reader_u8(answer), {0}};

    if (confirmed.state >= CONFIRMED_SEEN)
        confirmed.bytes = reader_slice(answer, reader_varint(answer));
    if (answer->failed || confirmed.state > CONFIRMED_DIFFERS)
        return (struct confirmed){.state = CONFIRMED_NOT};
    return confirmed;
}
