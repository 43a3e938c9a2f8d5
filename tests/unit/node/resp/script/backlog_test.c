// SPDX-License-Identifier: Apache-2.0
// Scripts on a sorted set that has more members than a program may read or change.
#include "tests/lib/fronts.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { MEMBERS = 18000, BATCH = 500 };

// The script has no spaces, and `r` is redis.call.
static void expect(struct fronts *fronts, const char *script, const char *part)
{
    struct buffer text = {0};
    struct slice reply;

    buffer_add_format(&text, "redis eval local\tr=redis.call;%s 2 z {z}n", script);
    reply = fronts_run(fronts, buffer_slice(&text));
    buffer_done(&text);
    if (!memmem(reply.data, reply.size, part, strlen(part)))
        fail_msg("%s: %.*s", script, (int)reply.size, (const char *)reply.data);
}

static void fill(struct fronts *fronts)
{
    for (int first = 0; first < MEMBERS; first += BATCH) {
        struct buffer text = {0};

        buffer_add_format(&text, "redis zadd z nx");
        for (int i = first; i < first + BATCH; i++)
            buffer_add_format(&text, " %d m%05d", i, i);
        assert_true(slice_is(fronts_run(fronts, buffer_slice(&text)), ":500\r\n"));
        buffer_done(&text);
    }
}

static void a_cleanup_script_catches_up(void **state)
{
    struct fronts *fronts = fronts_new();

    (void)state;
    fill(fronts);
    // Reading the members would exceed the limit on steps.
    expect(fronts,
           "local\tn=0;for\ti=1,100\tdo\tn=n+r('zrank','z','m09000')+r('zcount','z',1,17000)"
           "+#r('zrange','z',9000,9001)end;return(n)",
           ":2600200\r\n");
    // A removal in advance would change the first result, so this one is committed in parts.
    expect(fronts, "return{r('zcard','z'),r('zremrangebyscore','z',0,16999)}",
           ":18000\r\n:17000\r\n");
    expect(fronts, "return(r('zremrangebyrank','z',0,-1))", ":1000\r\n");
    fill(fronts);
    expect(fronts,
           "return{r('incr','{z}n'),0+r('zincrby','z',20000,'m00005'),0+r('zscore','z','m00006'),"
           "r('zremrangebyscore','z',0,16999),r('zcard','z')}",
           "*5\r\n:1\r\n:20005\r\n:6\r\n:16999\r\n:1001\r\n");
    expect(fronts, "for\ti=1,1000\tdo\tr('zpopmin','z')end;return(r('zrange','z',0,-1))",
           "*1\r\n$6\r\nm00005\r\n");
    fronts_free(fronts);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_cleanup_script_catches_up)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
