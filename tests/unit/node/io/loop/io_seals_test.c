// SPDX-License-Identifier: Apache-2.0
// A sealed context is taken back for what it was given out for, and for nothing else.
#include "base/err.h"
#include "node/data/clock.h"
#include "node/io/loop/seals.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static const struct slice bucket = {(const uint8_t *)"fruit", 5};
static const struct slice key = {(const uint8_t *)"pear", 4};

// Keys are named by a number each.
static void set_keys(struct seals *seals, const char *numbers)
{
    struct keyring keys = {0};

    for (; *numbers; numbers++) {
        uint8_t bytes[32] = {(uint8_t)*numbers};

        assert_int_equal(keyring_add(&keys, slice_of(bytes, sizeof bytes)), 0);
    }
    seals_set_keys(seals, &keys);
    keyring_done(&keys);
}

static void token_make(struct buffer *out)
{
    struct clock clock = {0};

    (void)clock_add(&clock, (struct dot){11, 3});
    token_encode(bucket, key, &clock, out);
    clock_done(&clock);
}

static struct slice sealed_of(struct seals *seals, struct slice token)
{
    const struct reply reply = {
        .method = METHOD_GET, .kv.token = token, .kv.bucket = bucket, .kv.key = key};

    return seals_close(seals, &reply)->kv.token;
}

static enum seal judge(struct seals *seals, struct slice at_bucket, struct slice at_key,
                       struct slice token, struct slice *out)
{
    struct request request = {.method = METHOD_PUT,
                              .bucket = at_bucket,
                              .key = at_key,
                              .write.has_token = true,
                              .write.token = token};
    struct event event = {.kind = EVENT_REQUEST, .request = &request};

    seals_open(seals, &event);
    if (out)
        *out = event.request->write.token;
    return event.seal;
}

static void what_was_given_out_comes_back(void **state)
{
    struct seals here = {0}, there = {0};
    struct buffer token = {0};
    struct slice sealed, back;

    (void)state;
    set_keys(&here, "1");
    set_keys(&there, "1");
    token_make(&token);
    sealed = sealed_of(&here, buffer_slice(&token));
    assert_int_equal(sealed.size, token.size + 8);
    assert_int_equal(judge(&there, bucket, key, sealed, &back), SEAL_HOLDS);
    assert_true(slice_equal(back, buffer_slice(&token)));
    assert_int_equal(judge(&there, bucket, key, buffer_slice(&token), &back), SEAL_NONE);
    assert_true(slice_equal(back, buffer_slice(&token)));
    buffer_done(&token);
    seals_done(&here);
    seals_done(&there);
}

static void each_bit_counts(void **state)
{
    struct seals seals = {0};
    struct buffer token = {0}, changed = {0};

    (void)state;
    set_keys(&seals, "1");
    token_make(&token);
    buffer_add_slice(&changed, sealed_of(&seals, buffer_slice(&token)));
    for (size_t bit = 8; bit < 8 * changed.size; bit++) { // the first byte says that there is one
        changed.data[bit / 8] ^= (uint8_t)(1 << bit % 8);
        assert_int_equal(judge(&seals, bucket, key, buffer_slice(&changed), NULL), SEAL_BROKEN);
        changed.data[bit / 8] ^= (uint8_t)(1 << bit % 8);
    }
    for (size_t size = 0; size < changed.size; size++) // without a rest it is no token at all
        assert_int_equal(judge(&seals, bucket, key, slice_of(changed.data, size), NULL),
                         size > 9 ? SEAL_BROKEN : SEAL_NONE);
    assert_int_equal(judge(&seals, bucket, key, buffer_slice(&changed), NULL), SEAL_HOLDS);
    buffer_done(&token);
    buffer_done(&changed);
    seals_done(&seals);
}

static void it_is_for_one_key_of_one_cluster(void **state)
{
    struct seals seals = {0}, other = {0}, none = {0};
    struct buffer token = {0};
    struct slice sealed, back;

    (void)state;
    set_keys(&seals, "1");
    set_keys(&other, "2");
    token_make(&token);
    sealed = sealed_of(&seals, buffer_slice(&token));
    assert_int_equal(judge(&seals, bucket, slice_of_text("plum"), sealed, NULL), SEAL_BROKEN);
    assert_int_equal(judge(&seals, slice_of_text("fruitp"), slice_of_text("ear"), sealed, NULL),
                     SEAL_BROKEN);
    assert_int_equal(judge(&seals, bucket, slice_of(NULL, 0), sealed, NULL), SEAL_BROKEN);
    assert_int_equal(judge(&other, bucket, key, sealed, NULL), SEAL_BROKEN);
    assert_int_equal(judge(&none, bucket, key, sealed, &back), SEAL_BROKEN);
    assert_true(slice_equal(back, buffer_slice(&token))); // so that it can be taken all the same
    assert_true(slice_equal(sealed_of(&none, buffer_slice(&token)), buffer_slice(&token)));
    buffer_done(&token);
    seals_done(&seals);
    seals_done(&other);
    seals_done(&none);
}

// As the cluster's key changes, in three steps: each node takes what the others give out.
static void another_key_comes_in(void **state)
{
    static const char *const steps[] = {"1", "12", "21", "2"};
    struct buffer token = {0};

    (void)state;
    token_make(&token);
    for (int i = 0; i + 1 < 4; i++) {
        struct seals before = {0}, after = {0};

        set_keys(&before, steps[i]);
        set_keys(&after, steps[i]);
        set_keys(&after, steps[i + 1]); // read again
        assert_int_equal(judge(&after, bucket, key, sealed_of(&before, buffer_slice(&token)), NULL),
                         SEAL_HOLDS);
        assert_int_equal(judge(&before, bucket, key, sealed_of(&after, buffer_slice(&token)), NULL),
                         SEAL_HOLDS);
        seals_done(&before);
        seals_done(&after);
    }
    buffer_done(&token);
}

static void each_item_of_a_page_is_sealed(void **state)
{
    struct scan_item items[2] = {{.bucket = bucket, .key = key}, {.bucket = bucket, .key = key}};
    struct reply reply = {.method = METHOD_SCAN, .scan.items = items, .scan.item_count = 2};
    struct seals seals = {0};
    struct buffer token = {0};
    const struct reply *sealed;

    (void)state;
    set_keys(&seals, "1");
    token_make(&token);
    items[1].token = buffer_slice(&token);
    sealed = seals_close(&seals, &reply);
    assert_int_equal(sealed->scan.items[0].token.size, 0);
    assert_int_equal(judge(&seals, bucket, key, sealed->scan.items[1].token, NULL), SEAL_HOLDS);
    assert_true(slice_equal(items[1].token, buffer_slice(&token)));
    buffer_done(&token);
    seals_done(&seals);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_was_given_out_comes_back),    cmocka_unit_test(each_bit_counts),
        cmocka_unit_test(it_is_for_one_key_of_one_cluster), cmocka_unit_test(another_key_comes_in),
        cmocka_unit_test(each_item_of_a_page_is_sealed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
