// SPDX-License-Identifier: Apache-2.0
// The requests that scripts and blocks make when they run under locks, because their leader has
// declined them. A fake store holds back or fails each one. See script_test.c for a real node.
#include "base/err.h"
#include "tests/lib/typed_store.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define SET_FIRST "redis.call('set', KEYS[1], 'changed') "
#define ONE_KEY   "-ERR a script can use only one key"

static struct typed_store store;
static struct session_calls calls;
static uint64_t clock_us, tick_us;

static uint64_t cpu_us(void)
{
    return clock_us += tick_us;
}

static int set_up(void **state)
{
    (void)state;
    typed_store_init(&store);
    calls = *store.all.calls;
    calls.cpu_us = cpu_us;
    store.all.calls = &calls;
    tick_us = 0;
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

// Runs a script on the key k.
static const char *eval(const char *script)
{
    return say("*4\r\n$4\r\nEVAL\r\n$%zu\r\n%s\r\n$1\r\n1\r\n$1\r\nk\r\n", strlen(script), script);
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

// ---- permissions --------------------------------------------------------------------------------

static void permissions_apply_to_each_call(void **state)
{
    uint32_t asked;

    (void)state;
    say("SET k old\r\n");
    store.is_read_only = true;
    assert_string_equal(eval("return redis.call('get', KEYS[1])"), "$3\r\nold\r\n");
    assert_has(eval(SET_FIRST), "-NOPERM");
    assert_has(eval("return redis.pcall('del', KEYS[1])"), "-NOPERM");
    assert_has(say("MULTI\r\nGET k\r\nINCR k\r\nEXEC\r\n"), "*2\r\n$3\r\nold\r\n-NOPERM");
    store.denied = "k";
    asked = store.asked;
    assert_has(eval("return 1"), "-NOPERM");
    assert_int_equal(store.asked, asked);
}

// ---- commits ------------------------------------------------------------------------------------

static const struct request *commit_of(const char *commands)
{
    store.holds = true;
    say("%s", commands);
    assert_true(store.held[0].request.strict);
    assert_int_equal(store.held[0].request.r, LEVEL_QUORUM);
    typed_store_release(&store, 0);
    session_work(&store.session);
    assert_int_equal(store.held_count, 1);
    return &store.held[0].request;
}

static void a_string_is_committed_by_one_write(void **state)
{
    const struct request *write;

    (void)state;
    write = commit_of("MULTI\r\nINCR k\r\nINCRBY k 4\r\nEXPIRE k 9\r\nEXEC\r\n");
    assert_true(write->method == METHOD_ADD && write->write.amount == 5 &&
                write->write.ttl_ms == 9000);
    assert_int_equal(write->pw, LEVEL_QUORUM);
    release_all();
    write = commit_of("MULTI\r\nDEL k\r\nSET k a\r\nAPPEND k b\r\nEXEC\r\n");
    assert_true(write->method == METHOD_PUT && write->write.condition == CONDITION_UNCHANGED);
    release_all();
    write = commit_of("EVAL \"redis.call('pexpire', 'k', 9)\" 1 k\r\n");
    assert_true(write->method == METHOD_PUT && write->write.condition == CONDITION_UNCHANGED);
    release_all();
    write = commit_of("EVAL \"redis.call('del', 'k')\" 1 k\r\n");
    assert_true(write->method == METHOD_DELETE && write->write.condition == CONDITION_UNCHANGED);
    release_all();
}

static void a_script_runs_again_if_its_key_expires_before_the_commit(void **state)
{
    static const char *const setups[] = {"SET k mine PX 5\r\n", "HSET k f 1\r\nPEXPIRE k 5\r\n"};

    (void)state;
    for (size_t i = 0; i < 2; i++) {
        say("%s", setups[i]);
        commit_of("EVAL \"return redis.call('pexpire', 'k', 1000)\" 1 k\r\n");
        store.all.now_ms += 10;
        release_all();
        assert_string_equal(say("EXISTS k\r\n"), ":0\r\n:0\r\n");
    }
}

static void a_failed_commit_reports_its_outcome(void **state)
{
    (void)state;
    say("SET k old\r\n");
    commit_of("MULTI\r\nDEL k\r\nSADD k a\r\nEXEC\r\n");
    store.fails = ERR_UNAVAILABLE;
    release_all();
    store.fails = 0;
    assert_string_equal(say("GET k\r\n"), "-CLUSTERDOWN the test says so\r\n$3\r\nold\r\n");
    commit_of("MULTI\r\nDEL k\r\nSADD k a\r\nEXEC\r\n");
    typed_store_release(&store, 0);
    store.fails = ERR_UNAVAILABLE;
    release_all();
    assert_has(say("%s", ""), "-ERR INCOMPLETE 'exec'");
}

// An earlier delete has reached only one replica, so the read lists the record without a value.
static void leftover_serve(void)
{
    struct scan_item gone = {.key = slice_of_text("\1k"), .token = slice_of_text("seen")};
    const struct reply page = {.method = METHOD_GROUP, .scan.items = &gone, .scan.item_count = 1};

    arena_done(&store.held[--store.held_count].arena);
    session_reply(&store.session, store.held[0].id, &page);
    session_work(&store.session);
}

static void a_reader_deletes_nothing(void **state)
{
    static const char *const commands[] = {"EVAL_RO \"return redis.call('get', 'k')\" 1 k\r\n",
                                           "EVAL \"return redis.call('get', 'k')\" 1 k\r\n",
                                           "MULTI\r\nGET k\r\nGET k\r\nEXEC\r\n"};

    (void)state;
    for (size_t i = 0; i < sizeof commands / sizeof *commands; i++) {
        store.is_read_only = i > 0;
        store.holds = true;
        say("%s", commands[i]);
        leftover_serve();
        assert_true(!store.held_count || store.held[0].request.lock.is_bare);
        release_all();
        assert_has(say("%s", ""), "$-1\r\n");
    }
}

static void a_record_that_was_found_absent_is_deleted_everywhere(void **state)
{
    (void)state;
    store.holds = true;
    eval("return redis.call('del', KEYS[1])");
    leftover_serve();
    assert_int_equal(store.held_count, 1);
    assert_int_equal(store.held[0].request.method, METHOD_DELETE);
    assert_true(slice_is(store.held[0].request.write.token, "seen"));
    release_all();
    assert_string_equal(say("%s", ""), ":0\r\n");
}

// ---- WATCH --------------------------------------------------------------------------------------

static void a_watched_counter_commits_by_compare_and_set(void **state)
{
    (void)state;
    say("SET k 1\r\nWATCH k\r\n");
    assert_int_equal(commit_of("MULTI\r\nINCR k\r\nEXEC\r\n")->write.condition,
                     CONDITION_UNCHANGED);
    store.records[0].generation = ++store.generation; // a write that has bypassed the lock
    release_all();
    assert_string_equal(say("GET k\r\n"), "*-1\r\n$1\r\n1\r\n");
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

static void nothing_commits_after_a_failed_watch(void **state)
{
    (void)state;
    store.fails = ERR_UNAVAILABLE;
    assert_has(say("WATCH k\r\n"), "-CLUSTERDOWN");
    store.fails = 0;
    assert_has(say("MULTI\r\nSET k 2\r\nEXEC\r\n"), "*-1\r\n");
    assert_has(say("WATCH %03000d\r\n", 0), "TOO_LARGE");
    assert_has(say("WATCH k\r\nMULTI\r\nSET k 2\r\nEXEC\r\n"), "*-1\r\n");
    assert_int_equal(store.count, 0);
}

// ---- several keys -------------------------------------------------------------------------------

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
                        "('set') failed (UNAVAILABLE), and no later one has run\r\n");
    assert_int_equal(store.count, 1);
    say("SETRANGE {t}a 70000 x\n");
    store.holds = true;
    say("MULTI\nGET {t}a\nSET {t}b 1\nSET {t}c 1\nEXEC\n");
    typed_store_release(&store, 0);
    session_work(&store.session);
    assert_true(store.output.size > 70000); // a long answer is not held back
    store.output.size = 0;
    assert_string_equal(fail_write(ERR_UNAVAILABLE),
                        "-CLUSTERDOWN the test says so\r\n-ERR not run\r\n");
}

static void a_block_that_has_written_waits_out_an_overload(void **state)
{
    (void)state;
    run_to_write(TAGGED_BLOCK, 1);
    assert_string_equal(fail_write(ERR_OVERLOADED), "*3\r\n+OK\r\n+OK\r\n+OK\r\n");
}

static void a_later_key_may_expire_during_the_commit(void **state)
{
    (void)state;
    say("SET {t}b old PX 50\n");
    run_to_write(ON_TWO("redis.call('incr', KEYS[1]) return redis.call('getset', KEYS[2], 'new')"),
                 1);
    store.all.expiry_ms = store.all.now_ms += 100;
    release_all();
    assert_string_equal(typed_store_heard(&store), "$3\r\nold\r\n");
    assert_string_equal(say("MGET {t}a {t}b\n"), "*2\r\n$1\r\n1\r\n$3\r\nnew\r\n");
}

// The key expires between two of its pages, or before the first write.
static void an_expiring_large_key_is_not_renewed_in_part(void **state)
{
    (void)state;
    for (int reads = 2; reads <= 3; reads++) {
        say("SET {t}a 0\nSADD {t}b 1 2 3 4 5 6 7 8\nPEXPIRE {t}b 50\n");
        store.holds = true;
        say(ON_TWO("redis.call('incr', KEYS[1]) return redis.call('expire', KEYS[2], 9)"));
        for (int i = 0; i < reads; i++) {
            typed_store_release(&store, 0);
            session_work(&store.session);
        }
        store.all.expiry_ms = store.all.now_ms += 100;
        release_all();
        assert_string_equal(say("SCARD {t}b\nGET {t}a\n"), ":0\r\n:0\r\n$1\r\n1\r\n");
    }
}

static void a_conflict_on_a_later_key_is_incomplete(void **state)
{
    (void)state;
    say("SET {t}a v\n");
    run_to_write(ON_TWO("redis.call('rename', KEYS[1], KEYS[2])"), 1);
    assert_has(fail_write(ERR_CONFLICT), "-ERR INCOMPLETE");
    assert_string_equal(say("MGET {t}a {t}b\n"), "*2\r\n$1\r\nv\r\n$1\r\nv\r\n");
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

// ---- large keys ---------------------------------------------------------------------------------

static void only_the_fields_that_a_script_uses_are_read(void **state)
{
    uint32_t asked;

    (void)state;
    eval("for i = 1, 500 do redis.call('hset', KEYS[1], i, i + 1) end");
    asked = store.asked;
    assert_string_equal(eval("local next = redis.call('hget', KEYS[1], 7)"
                             "return redis.call('hincrby', KEYS[1], next, 1)"),
                        ":10\r\n");
    assert_in_range(store.asked - asked, 2, 6);
    store.counts_on = 10;
    for (int i = 0; i < 2; i++) {
        store.disagrees = i;
        assert_has(say("MULTI\r\nHSET k new 1 1 2\r\nHLEN k\r\nHDEL k new\r\nHLEN k\r\nEXEC\r\n"),
                   ":1\r\n:501\r\n:1\r\n:500\r\n");
    }
    assert_int_equal(store.counts_on, 0);
    assert_string_equal(eval("local at, count = 9, 0 while at do count = count + 1 "
                             "at = redis.call('hget', KEYS[1], at) end return count"),
                        ":493\r\n");
    assert_string_equal(eval("return #redis.call('hkeys', KEYS[1])"), ":500\r\n");
    assert_string_equal(eval("local at, count = 0, 0 repeat "
                             "local page = redis.call('hscan', KEYS[1], at, 'count', 30) "
                             "at, count = page[1], count + #page[2] until at == '0' return count"),
                        ":1000\r\n");
    assert_string_equal(eval("for i = 1, 499 do redis.call('hdel', KEYS[1], i) end "
                             "return redis.call('type', KEYS[1])"),
                        "+hash\r\n");
    assert_string_equal(say("HKEYS k\r\n"), "*1\r\n$3\r\n500\r\n");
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

// ---- sharing the event loop ---------------------------------------------------------------------

static void long_scripts_take_turns_with_other_work(void **state)
{
    static const char script[] = "for i = 1, 1e5 do end return redis.call('incr', KEYS[1])";

    (void)state;
    tick_us = 100;
    assert_string_equal(eval(script), ":1\r\n");
    assert_string_equal(eval("return redis.call('incr', KEYS[1])"), ":2\r\n");
    assert_string_equal(eval(script), "");
    assert_true(store.session.is_paused);
    store.all.now_ms += 200;
    session_resume(&store.session);
    assert_string_equal(say("%s", ""), ":3\r\n");

    assert_string_equal(eval(script), "");
    store.all.rest_until_ms = (store.all.now_ms += 6000) + 100;
    session_resume(&store.session);
    assert_has(say("%s", ""), "-TRYAGAIN this node is busy with long scripts");
    assert_string_equal(say("GET k\r\n"), "$1\r\n3\r\n");
}

static void a_long_script_does_not_read_the_whole_key(void **state)
{
    static const char script[] =
        "local n = redis.call('hexists', KEYS[1], 'x') for i = 1, 1e5 do end return n";

    (void)state;
    for (int i = 0; i < 200; i++)
        say("HSET k %d v\r\n", i);
    tick_us = 100;
    store.asked = 0;
    assert_string_equal(eval(script), ":0\r\n"); // its second run is part of the same turn
    assert_string_equal(eval(script), "");
    store.all.now_ms += 400;
    session_resume(&store.session);
    assert_string_equal(say("%s", ""), ":0\r\n");
    assert_in_range(store.asked, 4, 12);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(permissions_apply_to_each_call),
        TEST(a_string_is_committed_by_one_write),
        TEST(a_script_runs_again_if_its_key_expires_before_the_commit),
        TEST(a_failed_commit_reports_its_outcome),
        TEST(a_reader_deletes_nothing),
        TEST(a_record_that_was_found_absent_is_deleted_everywhere),
        TEST(a_watched_counter_commits_by_compare_and_set),
        TEST(a_stale_read_fails_the_watch),
        TEST(nothing_commits_after_a_failed_watch),
        TEST(a_fault_ends_a_tagged_block),
        TEST(a_block_that_has_written_waits_out_an_overload),
        TEST(a_later_key_may_expire_during_the_commit),
        TEST(an_expiring_large_key_is_not_renewed_in_part),
        TEST(a_conflict_on_a_later_key_is_incomplete),
        TEST(only_permitted_and_declared_keys_are_used),
        TEST(only_the_fields_that_a_script_uses_are_read),
        TEST(a_block_beyond_the_limits_runs_command_by_command),
        TEST(long_scripts_take_turns_with_other_work),
        TEST(a_long_script_does_not_read_the_whole_key),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
