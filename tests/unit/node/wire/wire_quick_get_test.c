// SPDX-License-Identifier: Apache-2.0
// The short way of gets says the same as the long one: what it reads, and each byte of its replies.
#include "node/wire/quick_get.h"

#include "base/pack.h"
#include "node/wire/client.h"
#include "node/wire/envelope.h"
#include "node/wire/result.h"
#include "node/wire/rpc.h"
#include "tests/lib/saying.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { ROUNDS = 3000 };

static struct wire_decoder decoder;

static void same_as_request(const struct quick_get *get, const struct request *request)
{
    struct request plain;

    quick_get_request(get, &plain);
    saying_same_request(&plain, request);
}

// Half of them have no other options than a quick one may have.
static void some_get(struct saying *saying, struct request *out)
{
    saying_reset(saying);
    saying_request(saying, METHOD_GET, out);
    if (rng_below(&saying->rng, 2))
        return;
    out->r = out->r < 0 ? LEVEL_DEFAULT : out->r;
    out->pr = LEVEL_DEFAULT;
    out->strict = out->explain = out->latest = false;
}

static void requests_are_read_alike(void **state)
{
    struct saying saying;
    struct buffer bytes = {0};
    unsigned quick = 0;

    (void)state;
    saying_init(&saying, 21);
    for (unsigned i = 0; i < ROUNDS; i++) {
        uint32_t id = (uint32_t)(rng_u64(&saying.rng) >> rng_below(&saying.rng, 64));
        struct wire_request wire;
        struct request request;
        struct quick_get get;
        size_t size;

        some_get(&saying, &request);
        bytes.size = 0;
        request_encode(id, &request, &bytes);
        size = quick_get_read(buffer_slice(&bytes), &get);
        if (!size)
            continue;
        quick += 1;
        assert_int_equal(size, bytes.size);
        assert_int_equal(get.id, id);
        assert_false(get.is_answered);
        assert_int_equal(request_decode(buffer_slice(&bytes), &decoder, &wire), 0);
        same_as_request(&get, &wire.request);
    }
    assert_in_range(quick, ROUNDS / 4, ROUNDS);
    buffer_done(&bytes);
    saying_done(&saying);
}

// An option that only the long way writes comes last: the same without it.
static void drop_explain(struct buffer *bytes, const char *name)
{
    size_t size = strlen(name) + 2; // with its head and `true`
    struct key key;
    uint8_t *params, *options;

    assert_true(request_key(buffer_slice(bytes), &key));
    params = bytes->data + (key.bucket.data - bytes->data) - (key.bucket.size > UINT8_MAX ? 4 : 3);
    options = bytes->data + (key.key.data - bytes->data) + key.key.size;
    bytes->size -= size;
    assert_memory_equal(bytes->data + bytes->size + 1, name, size - 2);
    if (--*options > 0x80)
        return;
    bytes->size -= 1; // no map: one parameter less
    *params -= 1;
}

static void requests_are_written_alike(void **state)
{
    struct saying saying;
    struct buffer quick = {0}, slow = {0};

    (void)state;
    saying_init(&saying, 23);
    for (unsigned i = 0; i < ROUNDS; i++) {
        uint32_t id = (uint32_t)(rng_u64(&saying.rng) >> rng_below(&saying.rng, 64));
        struct request request;

        some_get(&saying, &request);
        quick.size = slow.size = 0;
        request.explain = false;
        request_encode(id, &request, &quick);
        request.explain = true;
        request_encode(id, &request, &slow);
        drop_explain(&slow, "explain");
        assert_int_equal(quick.size, slow.size);
        assert_memory_equal(quick.data, slow.data, slow.size);
    }
    buffer_done(&quick);
    buffer_done(&slow);
    saying_done(&saying);
}

static size_t read_text(const char *bytes, size_t size)
{
    struct quick_get get;

    return quick_get_read(slice_of(bytes, size), &get);
}
#define READ(text) read_text(text, sizeof(text) - 1)

static void others_are_left_alone(void **state)
{
    static const char whole[] = "\x94\x00\x07\xa3get\x93\xa1"
                                "b\xa1k\x82\xa1r\x01\xaatimeout_ms\xcd\x01\xf4";
    (void)state;
    assert_int_equal(READ(whole), sizeof whole - 1);
    for (size_t size = 0; size < sizeof whole - 1; size++)
        assert_int_equal(read_text(whole, size), 0);
    assert_int_equal(READ("\x94\x00\x07\xa3get\x92\xa1"
                          "b\xa1k"),
                     12);
    assert_int_equal(READ("\x94\x00\x07\xa3got\x92\xa1"
                          "b\xa1k"),
                     0);
    assert_int_equal(READ("\x94\x01\x07\xa3get\x92\xa1"
                          "b\xa1k"),
                     0);
    assert_int_equal(READ("\x94\x00\x07\xa3get\x92\xa1$\xa1k"), 0); // of the system
    assert_int_equal(READ("\x94\x00\x07\xa3get\x92\xa0\xa1k"), 0);  // without a name
    assert_int_equal(READ("\x94\x00\x07\xa3get\x93\xa1"
                          "b\xa1k\xc0"),
                     0);
    assert_int_equal(READ("\x94\x00\x07\xa3get\x93\xa1"
                          "b\xa1k\x81\xa1r\x08"),
                     0); // too many
    assert_int_equal(READ("\x94\x00\x07\xa3get\x93\xa1"
                          "b\xa1k\x81\xa2pr\x01"),
                     0);
}

// By the table of its fields.
static void same_as_long_way(uint32_t id, const struct reply *reply, struct buffer *quick)
{
    struct buffer slow = {0};

    envelope_begin_response(id, &slow);
    pack_nil(&slow);
    result_write(reply, &slow);
    assert_int_equal(quick->size, slow.size);
    assert_memory_equal(quick->data, slow.data, slow.size);
    buffer_done(&slow);
    quick->size = 0;
}

static void replies_are_the_same_bytes(void **state)
{
    struct saying saying;
    struct buffer quick = {0};
    unsigned written = 0;

    (void)state;
    saying_init(&saying, 22);
    for (unsigned i = 0; i < ROUNDS; i++) {
        uint32_t id = (uint32_t)(rng_u64(&saying.rng) >> rng_below(&saying.rng, 64));
        struct quick_get get = {.id = id};
        struct reply reply;

        saying_reset(&saying);
        saying_reply(&saying, METHOD_GET, &reply);
        if (quick_got_write(id, &reply, &quick)) {
            written += 1;
            same_as_long_way(id, &reply, &quick);
        }
        get.versions = reply.kv.versions;
        get.version_count = reply.kv.version_count;
        get.token = saying_bytes(&saying, rng_below(&saying.rng, 9) ? 60 : 70000);
        reply = (struct reply){.method = METHOD_GET,
                               .kv.found = get.version_count > 0,
                               .kv.versions = get.versions,
                               .kv.version_count = get.version_count,
                               .kv.token = get.token,
                               .kv.replies = 1,
                               .kv.r = 1,
                               .kv.unanimous = true};
        quick_get_answer(&get, &quick);
        same_as_long_way(id, &reply, &quick);
    }
    assert_in_range(written, ROUNDS / 20, ROUNDS - 1);
    buffer_done(&quick);
    saying_done(&saying);
}

// Cut short anywhere it is no reply; whole it says what was written.
static void replies_are_read_back(void **state)
{
    struct version version = {.dot = {0xa1, 12}, .stamp = 7 << 16, .value = slice_of_text("v")};
    struct quick_get get = {.id = 300, .versions = &version, .token = slice_of_text("token")};
    struct buffer bytes = {0};
    struct quick_got got;

    (void)state;
    for (get.version_count = 0; get.version_count < 2; get.version_count++) {
        bytes.size = 0;
        quick_get_answer(&get, &bytes);
        assert_int_equal(quick_got_read(buffer_slice(&bytes), &got), bytes.size);
        assert_true(got.id == 300 && got.found == get.version_count && got.unanimous);
        assert_true(slice_is(got.token, "token") && got.replies == 1 && got.r == 1);
        for (size_t size = 0; size < bytes.size; size++)
            assert_int_equal(quick_got_read(slice_of(bytes.data, size), &got), 0);
    }
    assert_true(slice_is(got.value, "v") && slice_is(got.dot, "00000000000000a1:12"));
    buffer_done(&bytes);
}

// A frame whose array is spelled with 16 bits is no quick one, and says the same.
static void replies_are_read_alike(void **state)
{
    struct wire_decoder other = {0};
    struct saying saying;
    struct buffer bytes = {0};
    unsigned quick = 0;

    (void)state;
    saying_init(&saying, 24);
    for (unsigned i = 0; i < ROUNDS; i++) {
        struct reply reply, short_way, long_way;
        struct quick_got got;

        saying_reset(&saying);
        saying_reply(&saying, METHOD_GET, &reply);
        bytes.size = 0;
        buffer_add(&bytes, "\xdc\0", 2);
        reply_encode(i, &reply, &bytes);
        assert_int_equal(reply_decode(slice_of(bytes.data + 2, bytes.size - 2), METHOD_GET,
                                      &decoder, &short_way),
                         0);
        quick += quick_got_read(slice_of(bytes.data + 2, bytes.size - 2), &got) > 0;
        bytes.data[2] = 4;
        assert_int_equal(reply_decode(buffer_slice(&bytes), METHOD_GET, &other, &long_way), 0);
        saying_same_reply(&short_way, &long_way);
    }
    assert_in_range(quick, ROUNDS / 20, ROUNDS);
    buffer_done(&bytes);
    saying_done(&saying);
    wire_decoder_done(&other);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(requests_are_read_alike), cmocka_unit_test(requests_are_written_alike),
        cmocka_unit_test(others_are_left_alone),   cmocka_unit_test(replies_are_the_same_bytes),
        cmocka_unit_test(replies_are_read_back),   cmocka_unit_test(replies_are_read_alike),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);

    wire_decoder_done(&decoder);
    return failed;
}
