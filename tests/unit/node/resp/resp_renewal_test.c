// SPDX-License-Identifier: Apache-2.0
// The expiry of a hash of several pages, on a real node in virtual time.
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

static void wait_ms(struct fronts *fronts, uint64_t ms)
{
    fronts_delay_redis(fronts, ms * 1000);
    expect(fronts, "redis exists other", ":0\r\n");
    fronts_delay_redis(fronts, 0);
}

static void a_renewal_keeps_all_fields(void **state)
{
    expect(*state, "redis hset h new v|hincrby h n 2|hlen h|expire h 600",
           ":1\r\n:2\r\n:2102\r\n:1\r\n");
    wait_ms(*state, 10000);
    expect(*state, "redis hlen h|hincrby h n 1|hsetnx h new w|hget h 9|persist h|ttl h|dbsize",
           ":2102\r\n:3\r\n:0\r\n$1\r\nv\r\n:1\r\n:-1\r\n:1\r\n");
    expect(*state, "redis pexpire h 100", ":1\r\n");
    wait_ms(*state, 200);
    expect(*state, "redis hlen h|dbsize|hincrby h n 1|ttl h", ":0\r\n:0\r\n:1\r\n:-1\r\n");
}

static void a_block_renews_the_fields_that_it_has_not_read(void **state)
{
    expect(*state, "redis multi|hdel h 8|expire h 600|exec",
           "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:1\r\n:1\r\n");
    wait_ms(*state, 10000);
    expect(*state, "redis hlen h", ":2099\r\n");
}

// The register of the deleted key is still running while a second key comes and expires.
static void a_key_of_the_same_name_starts_afresh(void **state)
{
    expect(*state, "redis sadd s a|expire s 600|srem s a|sadd s b|ttl s|del s",
           ":1\r\n:1\r\n:1\r\n:1\r\n:-1\r\n:1\r\n");
    expect(*state, "redis sadd t c|pexpire t 300|rename t s", ":1\r\n:1\r\n+OK\r\n");
    wait_ms(*state, 400);
    expect(*state, "redis sadd s d|expire s 500|expire s 600|smembers s",
           ":1\r\n:1\r\n:1\r\n*1\r\n$1\r\nd\r\n");
}

static void a_late_renewal_keeps_nothing(void **state)
{
    wait_ms(*state, 1500);
    expect(*state, "redis expire h 600|hlen h", ":0\r\n:0\r\n");
    expect(*state, "redis hset h new v|expire h 500|expire h 600|hlen h",
           ":1\r\n:1\r\n:1\r\n:1\r\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_renewal_keeps_all_fields, begin, end),
        cmocka_unit_test_setup_teardown(a_block_renews_the_fields_that_it_has_not_read, begin, end),
        cmocka_unit_test_setup_teardown(a_key_of_the_same_name_starts_afresh, begin, end),
        cmocka_unit_test_setup_teardown(a_late_renewal_keeps_nothing, begin, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
