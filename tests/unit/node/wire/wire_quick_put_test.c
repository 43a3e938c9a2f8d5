// SPDX-License-Identifier: Apache-2.0
// The short way of puts says the same as the long one, byte for byte.
#include "node/wire/quick_put.h"

#include "base/pack.h"
#include "node/wire/client.h"
#include "node/wire/envelope.h"
#include "node/wire/option.h"
#include "node/wire/result.h"
#include "node/wire/value.h"
#include "tests/lib/saying.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { ROUNDS = 3000 };

static uint32_t some_id(struct saying *saying)
{
    return (uint32_t)(rng_u64(&saying->rng) >> rng_below(&saying->rng, 64));
}

// Of the options that a quick put lacks it has one, all that were drawn, or none.
static void some_put(struct saying *saying, struct request *out)
{
    uint64_t kept = rng_below(&saying->rng, 12);

    saying_reset(saying);
    saying_request(saying, METHOD_PUT, out);
    if (kept == 0)
        return;
    out->w = kept == 1 || out->w >= 0 ? out->w : LEVEL_DEFAULT;
    out->pw = kept == 2 ? out->pw : LEVEL_DEFAULT;
    out->strict &= kept == 3;
    out->explain &= kept == 4;
    out->write.ttl_ms = kept == 6 ? out->write.ttl_ms : some_id(saying);
}

// By the table of options.
static void ask_long_way(uint32_t id, const struct request *request, struct buffer *out)
{
    size_t params;

    envelope_begin_request(id, "put", out);
    params = out->size;
    pack_array(out, 4);
    write_bin(out, request->bucket);
    write_bin(out, request->key);
    write_bin(out, request->write.value);
    if (!options_write(request, out))
        out->data[params]--;
}

static void same_bytes(const struct buffer *quick, const struct buffer *slow)
{
    assert_int_equal(quick->size, slow->size);
    assert_memory_equal(quick->data, slow->data, slow->size);
}

static void requests_are_written_and_read_alike(void **state)
{
    struct buffer quick = {0}, slow = {0};
    struct wire_decoder decoder = {0};
    struct saying saying;
    unsigned read = 0;

    (void)state;
    saying_init(&saying, 31);
    for (unsigned i = 0; i < ROUNDS; i++) {
        uint32_t id = some_id(&saying);
        struct wire_request wire;
        struct request request;
        struct quick_put put;

        some_put(&saying, &request);
        quick.size = slow.size = 0;
        request_encode(id, &request, &quick);
        ask_long_way(id, &request, &slow);
        same_bytes(&quick, &slow);
        if (!quick_put_read(buffer_slice(&slow), &put))
            continue;
        read += 1;
        assert_int_equal(quick_put_read(buffer_slice(&slow), &put), slow.size);
        assert_int_equal(put.id, id);
        assert_int_equal(request_decode(buffer_slice(&slow), &decoder, &wire), 0);
        assert_int_equal(wire.refused, 0);
        quick_put_request(&put, &request);
        saying_same_request(&request, &wire.request);
    }
    assert_in_range(read, ROUNDS / 4, ROUNDS - 1);
    buffer_done(&quick);
    buffer_done(&slow);
    wire_decoder_done(&decoder);
    saying_done(&saying);
}

static size_t read_text(const char *bytes, size_t size)
{
    struct quick_put put;

    return quick_put_read(slice_of(bytes, size), &put);
}
#define PUT(params, rest) "\x94\x00\x07\xa3put" params "\xa1x\xa1k" rest
#define READ(text)        read_text(text, sizeof(text) - 1)

static void others_are_left_alone(void **state)
{
    static const char whole[] = PUT("\x94", "\xc4\x01v\x82\xa1w\x01\xaatimeout_ms\xcd\x01\xf4");

    (void)state;
    assert_int_equal(READ(whole), sizeof whole - 1);
    for (size_t size = 0; size < sizeof whole - 1; size++)
        assert_int_equal(read_text(whole, size), 0);
    assert_int_equal(READ(PUT("\x93", "\xc4\x01v")), 15);
    assert_int_equal(READ(PUT("\x94", "\xc4\x01v\x81\xa2if\xa7present")), 27);
    assert_int_equal(READ(PUT("\x94", "\xc4\x01v\x81\xa2if\xa5never")), 0);
    assert_int_equal(READ(PUT("\x92", "\xc4\x01v")), 0);
    assert_int_equal(READ(PUT("\x93", "\xc6\xff\xff\xff\xffv")), 0);
    assert_int_equal(READ(PUT("\x94", "\xc4\x01v\xc0")), 0);
    assert_int_equal(READ(PUT("\x94", "\xc4\x01v\x01\xa1w\x01")), 0); // no map
    assert_int_equal(READ(PUT("\x94", "\xc4\x01v\x81\xa1w\x08")), 0); // too many
    assert_int_equal(READ(PUT("\x94", "\xc4\x01v\x82\xa1w\x01\xa1w\x02")), 0);
    assert_int_equal(READ(PUT("\x94", "\xc4\x01v\x81\xa2pw\x01")), 0);
    assert_int_equal(READ(PUT("\x94", "\xc4\x01v\x81\xa7\x63ontext\xa4text")), 0); // base64
}

// A frame whose array is spelled with 16 bits is no quick one, and says the same.
static void same_when_read(struct buffer *bytes)
{
    struct wire_decoder decoder = {0}, other = {0};
    struct reply short_way, long_way;
    struct buffer spelled = {0};
    struct quick_stored stored;

    assert_int_equal(quick_stored_read(buffer_slice(bytes), &stored), bytes->size);
    assert_int_equal(quick_stored_read(slice_of(bytes->data, bytes->size - 1), &stored), 0);
    buffer_add(&spelled, "\xdc\0\4", 3);
    buffer_add(&spelled, bytes->data + 1, bytes->size - 1);
    assert_int_equal(reply_decode(buffer_slice(bytes), METHOD_PUT, &decoder, &short_way), 0);
    assert_int_equal(reply_decode(buffer_slice(&spelled), METHOD_PUT, &other, &long_way), 0);
    saying_same_reply(&short_way, &long_way);
    buffer_done(&spelled);
    wire_decoder_done(&decoder);
    wire_decoder_done(&other);
}

static void replies_are_written_and_read_alike(void **state)
{
    struct buffer quick = {0}, slow = {0};
    struct saying saying;
    unsigned written = 0;

    (void)state;
    saying_init(&saying, 32);
    for (unsigned i = 0; i < ROUNDS; i++) {
        uint32_t id = some_id(&saying);
        struct reply reply;

        saying_reset(&saying);
        saying_reply(&saying, METHOD_PUT, &reply);
        quick.size = slow.size = 0;
        if (!quick_stored_write(id, &reply, &quick))
            continue;
        written += 1;
        assert_int_equal(reply.err, 0);
        envelope_begin_response(id, &slow);
        pack_nil(&slow);
        result_write(&reply, &slow);
        same_bytes(&quick, &slow);
        same_when_read(&quick);
    }
    assert_in_range(written, ROUNDS / 50, ROUNDS - 1);
    buffer_done(&quick);
    buffer_done(&slow);
    saying_done(&saying);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(requests_are_written_and_read_alike),
        cmocka_unit_test(others_are_left_alone),
        cmocka_unit_test(replies_are_written_and_read_alike),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
