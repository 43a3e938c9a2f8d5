// SPDX-License-Identifier: Apache-2.0
// Blocks on a fake store, which holds back or fails single requests. Unwatched blocks run under
// locks here. See script_test.c for a real node.
#include "base/err.h"
#include "tests/lib/typed_store.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define SET_FIRST "redis.call('set', KEYS[1], 'changed') "
#define ONE_KEY   "-ERR a script can use only one key"

static struct typed_store store;

static int set_up(void **state)
{
    (void)state;
    typed_store_init(&store);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    typed_store_done(&store);
    return 0;
}

__attribute__((format(printf, 1, 2))) static const char *say(const char *format, ...)
{
    static char command[48 << 10];
    va_list values;

    va_start(values, format);
    vsnprintf(command, sizeof command, format, values);
    va_end(values);
    return typed_store_say(&store, command);
}

#define assert_has(reply, part)                                                                    \
    do {                                                                                           \
        const char *text = (reply);                                                                \
        if (!strstr(text, (part)))                                                                 \
            fail_msg("'%.300s' lacks '%s'", text, (part));                                         \
    } while (0)

static void release_all(void)
{
    while (store.held_count || store.session.is_due) {
        if (store.held_count)
            typed_store_release(&store, 0);
        session_work(&store.session);
    }
    store.holds = false;
}

static void a_stale_read_fails_the_watch(void **state)
{
    (void)state;
    say("SET k 1\r\nWATCH k\r\n");
    store.records[0].generation -= 1;
    say("GET k\r\n");
    store.records[0].generation += 1;
    assert_has(say("MULTI\r\nSET k 2\r\nEXEC\r\n"), "*-1\r\n");
}

#define TAGGED_BLOCK "MULTI\nSET {t}a 1\nSET {t}b 1\nSET {t}c 1\nEXEC\n"
#define ON_TWO(lua)  "EVAL \"" lua "\" 2 {t}a {t}b\n"

// Runs the commands until so many of their writes have been answered, and the next one waits.
static void run_to_write(const char *commands, int writes)
{
    store.holds = true;
    say("%s", commands);
    for (;;) {
        assert_int_equal(store.held_count, 1);
        if (method_writes(store.held[0].request.method) && writes-- == 0)
            return;
        typed_store_release(&store, 0);
        session_work(&store.session);
    }
}

static const char *fail_write(int err)
{
    store.fails = err;
    typed_store_release(&store, 0);
    store.fails = 0;
    session_resume(&store.session);
    release_all();
    return typed_store_heard(&store);
}

static void a_fault_ends_a_tagged_block(void **state)
{
    (void)state;
    run_to_write(TAGGED_BLOCK, 0);
    assert_string_equal(fail_write(ERR_UNAVAILABLE), "-CLUSTERDOWN the test says so\r\n");
    assert_int_equal(store.count, 0);
    run_to_write(TAGGED_BLOCK, 1);
    assert_string_equal(fail_write(ERR_UNAVAILABLE),
                        "-ERR INCOMPLETE 'exec' may have been applied in part: its command 2 of 3 "
                        "('set') failed (UNAVAILABLE); check the keys before you repeat it\r\n");
    assert_int_equal(store.count, 1);
    say("SETRANGE {t}a 70000 x\n");
    store.holds = true;
    say("MULTI\nGET {t}a\nSET {t}b 1\nSET {t}c 1\nEXEC\n");
    typed_store_release(&store, 0);
    session_work(&store.session);
    assert_true(store.output.size > 70000); // a long answer is not held back
    store.output.size = 0;
    assert_string_equal(fail_write(ERR_UNAVAILABLE),
                        "-CLUSTERDOWN the test says so\r\n-CLUSTERDOWN the test says so\r\n");
}

static void a_block_that_has_written_waits_out_an_overload(void **state)
{
    (void)state;
    run_to_write(TAGGED_BLOCK, 1);
    assert_string_equal(fail_write(ERR_OVERLOADED), "*3\r\n+OK\r\n+OK\r\n+OK\r\n");
}

static void only_permitted_and_declared_keys_are_used(void **state)
{
    (void)state;
    assert_has(say(ON_TWO(SET_FIRST "redis.call('get', '{t}c')")), ONE_KEY);
    store.denied = "{t}b";
    assert_has(say(ON_TWO(SET_FIRST "redis.call('get', KEYS[2])")), "NOPERM");
    assert_has(say("MSET {t}a 1 {t}b 1\n"), "NOPERM");
    assert_has(say("WATCH {t}a {t}b\nUNWATCH\n"), "NOPERM");
    assert_int_equal(store.count, 0);
    assert_string_equal(say(ON_TWO(SET_FIRST "return 1")), ":1\r\n");
}

static void a_block_beyond_the_limits_runs_command_by_command(void **state)
{
    (void)state;
    say("MULTI\r\n");
    for (int i = 0; i < 100; i++)
        say("SETRANGE k 1000000 %d\r\n", i % 10);
    assert_has(say("EXEC\r\n"), "*100\r\n:1000001\r\n");
    assert_true(store.generation == 100);
    assert_string_equal(say("GETRANGE k -1 -1\r\n"), "$1\r\n9\r\n");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_stale_read_fails_the_watch),
        TEST(a_fault_ends_a_tagged_block),
        TEST(a_block_that_has_written_waits_out_an_overload),
        TEST(only_permitted_and_declared_keys_are_used),
        TEST(a_block_beyond_the_limits_runs_command_by_command),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
