// SPDX-License-Identifier: Apache-2.0
// A hash of several pages is renewed while its old deadline passes, on a real node in virtual time.
#include "tests/lib/fronts.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void expect(struct fronts *fronts, const char *request, const char *reply)
{
    struct slice got = fronts_run(fronts, slice_of_text(request));

    if (!slice_is(got, reply))
        fail_msg("%.40s: %.*s", request, (int)got.size, (const char *)got.data);
}

// The hash has 2100 fields and a second to live.
static int begin(void **state)
{
    struct buffer fill = {0};

    *state = fronts_new();
    buffer_add_format(&fill, "redis hset h");
    for (int i = 0; i < 2101; i++)
        buffer_add_format(&fill, " %d v", i);
    buffer_add_u8(&fill, 0);
    expect(*state, (const char *)fill.data, ":2101\r\n");
    buffer_done(&fill);
    expect(*state, "redis hdel h 7|expire h 1", ":1\r\n:1\r\n");
    return 0;
}

static int end(void **state)
{
    fronts_free(*state);
    return 0;
}

static void the_deadline_passes_between_two_pages(void **state)
{
    fronts_delay_redis(*state, 1000);
    expect(*state, "redis expire h 600|hlen h", ":1\r\n:2100\r\n");
}

static void the_lock_is_lost_and_the_sweep_runs(void **state)
{
    fronts_delay_redis(*state, 20000);
    expect(*state, "redis persist h|hlen h|ttl h", ":1\r\n:2100\r\n:-1\r\n");
}

static void a_late_renewal_keeps_nothing(void **state)
{
    fronts_delay_redis(*state, 1500000);
    expect(*state, "redis exists h", ":1\r\n");
    fronts_delay_redis(*state, 0);
    expect(*state, "redis expire h 600|hlen h", ":0\r\n:0\r\n");
    expect(*state, "redis hset h new v|expire h 500|expire h 600|hlen h",
           ":1\r\n:1\r\n:1\r\n:1\r\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_deadline_passes_between_two_pages, begin, end),
        cmocka_unit_test_setup_teardown(the_lock_is_lost_and_the_sweep_runs, begin, end),
        cmocka_unit_test_setup_teardown(a_late_renewal_keeps_nothing, begin, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
