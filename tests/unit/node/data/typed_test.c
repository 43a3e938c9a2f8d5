// SPDX-License-Identifier: Apache-2.0
// Records of typed buckets: where they lie, and what their versions amount to.
#include "base/err.h"
#include "node/data/group.h"
#include "node/data/key.h"
#include "node/data/typed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

static struct key key_of(const char *bucket, const char *group, const char *rest)
{
    struct buffer bytes = {0};
    struct key key;

    group_encode(slice_of_text(group), slice_of_text(rest), &bytes);
    assert_int_equal(key_make(7, 256, slice_of_text(bucket), buffer_slice(&bytes), &key), 0);
    buffer_done(&bytes);
    return key;
}

// The values are those of Redis' own documentation and of redis-cli against redis-server 7.
static void test_slots(void **state)
{
    (void)state;
    assert_int_equal(group_slot(slice_of_text("123456789")), 0x31c3);
    assert_int_equal(group_slot(slice_of_text("foo")), 12182);
    assert_int_equal(group_slot(slice_of_text("{foo}bar")), 12182);
    assert_int_equal(group_slot(slice_of_text("a{foo}{bar}")), 12182);
    assert_int_not_equal(group_slot(slice_of_text("{}foo")), group_slot(slice_of_text("foo")));
    assert_int_equal(group_slot(slice_of_text("")), 0);
}

// The definition: one bit after the other.
static uint32_t crc_by_bits(const uint8_t *bytes, size_t size)
{
    uint32_t crc = 0;

    for (size_t bit = 0; bit < 8 * size; bit++) {
        uint32_t out = (crc >> 15 ^ (uint32_t)bytes[bit / 8] >> (7 - bit % 8)) & 1;

        crc = (crc << 1 ^ out * 0x1021) & 0xffff;
    }
    return crc;
}

// Names decide where records lie, so every pair of bytes is tried, at odd and even places.
static void test_slots_of_all_pairs(void **state)
{
    (void)state;
    for (uint32_t pair = 0; pair <= UINT16_MAX; pair++) {
        uint8_t name[] = {(uint8_t)(pair >> 8), (uint8_t)pair, 'k', 0xff};

        for (size_t size = 1; size <= sizeof name; size++)
            assert_int_equal(group_slot(slice_of(name, size)), crc_by_bits(name, size) % SLOTS);
    }
}

// The checksum reads eight bytes at a time, so every byte is tried at every place of every length.
static void test_slots_of_long_names(void **state)
{
    (void)state;
    for (size_t size = 1; size <= 25; size++) {
        for (size_t i = 0; i < size * 256; i++) {
            uint8_t name[] = "any name without a closing brace";

            name[i / 256] = (uint8_t)i;
            assert_int_equal(group_slot(slice_of(name, size)), crc_by_bits(name, size) % SLOTS);
        }
    }
}

static void test_group_shares_its_place(void **state)
{
    struct key text = key_of("$redis.0", "user:1", "");
    struct key field = key_of("$redis.0", "user:1", "hname");
    struct key table = key_of("$table.links", "user:1", "hname");

    (void)state;
    assert_true(text.low == field.low && text.high != field.high);
    assert_true(table.low != field.low);
    assert_true(bucket_is_typed(slice_of_text("$tables")));
    assert_false(bucket_is_typed(slice_of_text("$tables2")));
    assert_true(key_of("$redis.1", "user:1", "").low != text.low);
}

// A shard is a run of slots: its number is the first bits of the slot, reversed.
static void test_shards_are_runs_of_slots(void **state)
{
    char name[16];

    (void)state;
    for (int i = 0; i < 1000; i++) {
        uint32_t slot, first = 0;
        struct key key;

        snprintf(name, sizeof name, "key:%d", i);
        key = key_of("$redis.3", name, "sx");
        slot = group_slot(slice_of_text(name));
        for (int bit = 0; bit < 8; bit++)
            first = first << 1 | (key.shard >> bit & 1);
        assert_int_equal(first, slot >> (SLOT_BITS - 8));
    }
}

static void test_keys_that_are_none(void **state)
{
    struct key key;

    (void)state;
    assert_int_equal(key_make(7, 4, slice_of_text("$redis.0"),
                              slice_of_text("\x09"
                                            "abc"),
                              &key),
                     ERR_INVALID);
}

static void test_integers(void **state)
{
    static const char *const wrong[] = {
        "", "-", "01", "-0", "+1", " 1", "1 ", "1a", "9223372036854775808", "-9223372036854775809"};
    int64_t number;

    (void)state;
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        assert_false(typed_integer(slice_of_text(wrong[i]), &number));
    assert_true(typed_integer(slice_of_text("0"), &number) && number == 0);
    assert_true(typed_integer(slice_of_text("-9223372036854775808"), &number));
    assert_true(number == INT64_MIN);
    assert_true(typed_integer(slice_of_text("9223372036854775807"), &number));
    assert_true(number == INT64_MAX);
}

static struct version version_of(uint64_t actor, uint64_t stamp, const struct buffer *value)
{
    return (struct version){{actor, 1}, stamp, 0, .value = buffer_slice(value)};
}

static void test_sums_on_the_newest_text_count(void **state)
{
    struct buffer old = {0}, text = {0}, first = {0}, second = {0}, stray = {0};
    struct version versions[5];
    struct typed_view view;

    (void)state;
    typed_write_text(slice_of_text("5"), &old);
    typed_write_text(slice_of_text("100"), &text);
    typed_write_sum(&(struct typed_sum){{2, 1}, 8, 3}, &first);
    typed_write_sum(&(struct typed_sum){{2, 1}, 9, -1}, &second);
    typed_write_sum(&(struct typed_sum){{1, 1}, 9, 50}, &stray);
    versions[0] = version_of(1, 10, &old);
    versions[1] = version_of(2, 11, &text);
    versions[2] = version_of(3, 12, &first);
    versions[3] = version_of(4, 13, &second);
    versions[4] = version_of(5, 14, &stray);
    typed_view(versions, 5, &view);
    assert_int_equal(view.kind, TYPED_NUMBER);
    assert_int_equal(view.number, 102);
    typed_view(versions, 2, &view);
    assert_int_equal(view.kind, TYPED_TEXT);
    assert_true(slice_is(view.text, "100"));
    typed_view(versions + 2, 3, &view);
    assert_int_equal(view.kind, TYPED_NOTHING);
    buffer_done(&old);
    buffer_done(&text);
    buffer_done(&first);
    buffer_done(&second);
    buffer_done(&stray);
}

// ---- adding -------------------------------------------------------------------------------------

enum { TEXT, SUM };

struct stored {
    int kind;
    uint64_t actor, counter;
    int64_t number; // of the text or the sum
    uint64_t node;
    struct dot text;
};

static uint32_t store_all(const struct stored *stored, uint32_t count, struct version *out,
                          struct buffer *bytes)
{
    for (uint32_t i = 0; i < count; i++) {
        char text[24];

        bytes[i] = (struct buffer){0};
        snprintf(text, sizeof text, "%lld", (long long)stored[i].number);
        if (stored[i].kind == TEXT)
            typed_write_text(slice_of_text(text), &bytes[i]);
        else
            typed_write_sum(&(struct typed_sum){stored[i].text, stored[i].node, stored[i].number},
                            &bytes[i]);
        out[i] = (struct version){
            {stored[i].actor, stored[i].counter}, 10 + i, 0, .value = buffer_slice(&bytes[i])};
    }
    return count;
}

// Node 7, whose present life is actor 3 and had another one, actor 2, adds to what nodes 7 and 8
// (actor 5) have counted.
static const struct stored counted[] = {
    {SUM, 2, 1, 10, 7, {0, 0}}, {SUM, 3, 4, 20, 7, {0, 0}}, {SUM, 5, 1, 40, 8, {0, 0}}};

static void add_expect(const struct typed_adder *adder, int64_t amount, uint32_t left)
{
    struct typed_addition addition;
    struct version versions[3];
    struct buffer bytes[3];
    uint32_t count = store_all(counted, 3, versions, bytes);

    assert_int_equal(typed_add(versions, &count, adder, 1, &addition), 0);
    assert_int_equal(addition.total, 71);
    assert_int_equal(addition.sum.amount, amount);
    assert_int_equal(count, left);
    for (int i = 0; i < 3; i++)
        buffer_done(&bytes[i]);
}

static void test_only_own_sums_are_folded(void **state)
{
    struct typed_adder adder = {.node = 7, .actor = 3, .from = 1};

    (void)state;
    add_expect(&adder, 21, 2);
    adder.settled = true;
    add_expect(&adder, 31, 1);
    adder.from = 5; // the copy was erased when 4 writes had been made
    add_expect(&adder, 11, 2);
}

static void test_sums_on_another_text_stay_apart(void **state)
{
    static const struct stored stored[] = {
        {SUM, 3, 1, 5, 7, {0, 0}}, {SUM, 3, 3, 2, 7, {4, 1}}, {TEXT, 4, 1, 100, 0, {0, 0}}};
    struct typed_adder adder = {.node = 7, .actor = 3, .from = 1};
    struct typed_addition addition;
    struct version versions[3];
    struct buffer bytes[3];
    uint32_t count = store_all(stored, 3, versions, bytes);

    (void)state;
    assert_int_equal(typed_add(versions, &count, &adder, 1, &addition), 0);
    assert_int_equal(addition.total, 103);
    assert_int_equal(addition.sum.amount, 3);
    assert_int_equal(addition.sum.text.actor, 4);
    assert_int_equal(count, 2);
    assert_int_equal(versions[0].dot.counter, 1);
    for (int i = 0; i < 3; i++)
        buffer_done(&bytes[i]);
}

static void test_what_has_no_total(void **state)
{
    struct typed_adder adder = {.node = 7, .actor = 3, .from = 1};
    struct typed_addition addition;
    struct buffer text = {0};
    struct version version;
    uint32_t count = 1;

    (void)state;
    typed_write_text(slice_of_text("many"), &text);
    version = version_of(1, 1, &text);
    assert_int_equal(typed_add(&version, &count, &adder, 1, &addition), ERR_INVALID);
    text.size = 0;
    typed_write_text(slice_of_text("-9223372036854775808"), &text);
    version = version_of(1, 1, &text);
    assert_int_equal(typed_add(&version, &count, &adder, -1, &addition), ERR_TOO_LARGE);
    assert_int_equal(typed_add(&version, &count, &adder, 1, &addition), 0);
    buffer_done(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_slots),
        cmocka_unit_test(test_slots_of_all_pairs),
        cmocka_unit_test(test_slots_of_long_names),
        cmocka_unit_test(test_group_shares_its_place),
        cmocka_unit_test(test_shards_are_runs_of_slots),
        cmocka_unit_test(test_keys_that_are_none),
        cmocka_unit_test(test_integers),
        cmocka_unit_test(test_sums_on_the_newest_text_count),
        cmocka_unit_test(test_only_own_sums_are_folded),
        cmocka_unit_test(test_sums_on_another_text_stay_apart),
        cmocka_unit_test(test_what_has_no_total),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
