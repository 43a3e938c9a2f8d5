// SPDX-License-Identifier: Apache-2.0
// Which writes conflict, and what the table answers when it is full.
#include "node/io/loop/write_times.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void test_conflicts(void **state)
{
    static const struct {
        struct written_key key;
        const char *conflicts; // with each row
    } rows[] = {
        {{1, 0, 0, false}, "xxxxxxx."}, // FLUSHDB
        {{1, 1, 0, false}, "xxxxxx.."}, // DEL a
        {{1, 1, 0, true}, "xx......"},  // INCR a
        {{1, 1, 1, false}, "xx.xx..."}, // HSET a f
        {{1, 1, 1, true}, "xx.x...."},  // HINCRBY a f
        {{1, 1, 2, false}, "xx...x.."}, // HSET a g
        {{1, 2, 1, false}, "x.....x."}, // HSET b f
        {{2, 1, 0, false}, ".......x"}, // DEL a, in another database
    };
    static struct write_times times;

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        write_times_add(&times, rows[i].key, 100 + i);
        write_times_add(&times, rows[i].key, 1); // an older write changes nothing
        for (size_t k = 0; rows[i].conflicts[k]; k++)
            assert_int_equal(write_times_latest(&times, rows[k].key) == 100 + i,
                             rows[i].conflicts[k] == 'x');
    }
}

static struct written_key key_of(uint64_t item)
{
    return (struct written_key){.table = 1, .item = item};
}

static void test_a_full_table_forgets_no_write(void **state)
{
    enum { KEYS = 400000, SAMPLE = 10000 };
    static struct write_times times;
    unsigned late = 0;

    (void)state;
    for (uint64_t i = 1; i <= KEYS; i++)
        write_times_add(&times, key_of(i), i);
    for (uint64_t i = 1; i <= KEYS; i += 7)
        assert_true(write_times_latest(&times, key_of(i)) >= i);
    for (uint64_t i = 1; i <= SAMPLE; i++)
        late += write_times_latest(&times, key_of(KEYS + i)) > KEYS - 80000;
    assert_in_range(late, 0, SAMPLE / 100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_conflicts),
        cmocka_unit_test(test_a_full_table_forgets_no_write),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
