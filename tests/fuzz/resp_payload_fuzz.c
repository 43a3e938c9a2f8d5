// SPDX-License-Identifier: Apache-2.0
// The payload of RESTORE, as it is and with a valid checksum. If it is accepted, it must
// survive a round trip.
#include "base/check.h"
#include "node/data/hash.h"
#include "node/resp/payload.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void decode(struct slice payload)
{
    struct buffer encoded = {0};
    struct arena arena = {0};
    struct gathered key, again;

    if (!payload_decode(payload, &arena, &key)) {
        payload_encode(&key, &encoded);
        check(!payload_decode(buffer_slice(&encoded), &arena, &again) && again.count == key.count);
        for (const struct record *a = key.first, *b = again.first; a && b; a = a->next, b = b->next)
            check(slice_equal(a->rest, b->rest) && slice_equal(a->view.text, b->view.text));
    }
    buffer_done(&encoded);
    arena_done(&arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct buffer payload = {0};

    decode(slice_of(data, size));
    buffer_add(&payload, data, size);
    buffer_add_u64(&payload, hash_64(slice_of(data, size)));
    decode(buffer_slice(&payload));
    buffer_done(&payload);
    return 0;
}
