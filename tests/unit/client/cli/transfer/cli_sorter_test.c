// SPDX-License-Identifier: Apache-2.0
// The external sort returns every entry once and in order, and is stable.
#include "base/rng.h"
#include "client/cli/transfer/cli_sorter.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

enum { COUNT = 3000, PAYLOAD_MAX = 40000 };

static size_t size_of(uint32_t number)
{
    return number % 100 ? 4 + number % 50 : PAYLOAD_MAX; // some exceed the buffer of a run
}

static void sort_in_chunks_of(size_t chunk_size)
{
    static uint8_t payload[PAYLOAD_MAX];
    static struct sort_key keys[COUNT];
    struct sorter sorter = {.chunk_size = chunk_size};
    uint64_t last = 0;
    struct sort_key key;
    struct slice taken;
    struct rng rng;

    rng_init(&rng, chunk_size);
    for (uint32_t i = 0; i < COUNT; i++) {
        keys[i] = (struct sort_key){rng_below(&rng, 30), rng_below(&rng, 30)};
        memset(payload, (uint8_t)i, size_of(i));
        bytes_put_u32(payload, i);
        assert_true(sorter_add(&sorter, keys[i], slice_of(payload, size_of(i))));
        assert_true(sorter.payloads.size <= chunk_size + PAYLOAD_MAX);
    }
    for (uint32_t i = 0; i < COUNT; i++) {
        uint32_t number;
        uint64_t rank;

        assert_true(sorter_take(&sorter, &key, &taken));
        number = bytes_u32(taken.data);
        rank = (key.first * 30 + key.second) * COUNT + number + 1;
        assert_true(rank > last && sort_key_equal(key, keys[number]));
        assert_int_equal(taken.size, size_of(number));
        assert_true(taken.size == 4 || taken.data[taken.size - 1] == (uint8_t)number);
        last = rank;
    }
    assert_false(sorter_take(&sorter, &key, &taken));
    assert_int_equal(sorter.error, 0);
    sorter_done(&sorter);
}

static void entries_are_sorted(void **state)
{
    (void)state;
    sort_in_chunks_of(2000);
    sort_in_chunks_of(300000);
    sort_in_chunks_of(SORTER_CHUNK);
}

static void a_failed_spill_is_an_error(void **state)
{
    struct sorter sorter = {.chunk_size = 1};
    struct sort_key key = {0};
    struct slice taken;

    (void)state;
    assert_int_equal(setenv("TMPDIR", "/dev/null/none", 1), 0);
    assert_true(sorter_add(&sorter, key, slice_of_text("a")));
    assert_false(sorter_add(&sorter, key, slice_of_text("b")));
    assert_false(sorter_take(&sorter, &key, &taken));
    assert_int_equal(sorter.error, ENOTDIR);
    sorter_done(&sorter);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(entries_are_sorted),
        cmocka_unit_test(a_failed_spill_is_an_error),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
