// SPDX-License-Identifier: Apache-2.0
// Commands that read only a part of a large set.
#include "tests/lib/typed_store.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static int store_fill(void **state)
{
    static struct typed_store store;
    char command[32];

    typed_store_init(&store);
    for (int i = 0; i < 600; i++) {
        snprintf(command, sizeof command, "SADD large %d\r\n", 100 + i);
        (void)typed_store_say(&store, command);
    }
    (void)typed_store_say(&store, "SADD s 100 699 x\r\n");
    *state = &store;
    return 0;
}

static int store_free(void **state)
{
    typed_store_done(*state);
    return 0;
}

static void expect_cheap(struct typed_store *store, const char *command, const char *reply)
{
    store->asked = 0;
    assert_string_equal(typed_store_say(store, command), reply);
    assert_in_range(store->asked, 1, 12);
}

static void the_small_set_decides_the_cost(void **state)
{
    expect_cheap(*state, "SINTER large s\r\n", "*2\r\n$3\r\n100\r\n$3\r\n699\r\n");
    expect_cheap(*state, "SINTER large none\r\n", "*0\r\n");
    expect_cheap(*state, "SINTERCARD 2 s large LIMIT 1\r\n", ":1\r\n");
    expect_cheap(*state, "SDIFF s large\r\n", "*1\r\n$1\r\nx\r\n");
}

static void a_candidate_may_be_too_long_for_the_other_key(void **state)
{
    char command[2100];

    snprintf(command, sizeof command, "SADD t 100 %02038d\r\n", 0);
    assert_string_equal(typed_store_say(*state, command), ":2\r\n");
    expect_cheap(*state, "SINTERCARD 2 t large\r\n", ":1\r\n");
}

static void memory_usage_extrapolates_a_sample(void **state)
{
    expect_cheap(*state, "MEMORY USAGE large\r\n", ":43800\r\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_small_set_decides_the_cost),
        cmocka_unit_test(a_candidate_may_be_too_long_for_the_other_key),
        cmocka_unit_test(memory_usage_extrapolates_a_sample),
    };

    return cmocka_run_group_tests(tests, store_fill, store_free);
}
