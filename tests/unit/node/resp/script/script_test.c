// SPDX-License-Identifier: Apache-2.0
// Scripts and blocks where they differ from Redis: one key, limits, conflicts and the cache.
// resp_answers.txt has what they share with Redis. Each test runs twice on a real node: at the
// leader, as usual, and under locks, as when the leader declines a program.
#include "node/core/runtime/machine.h"
#include "node/data/program.h"
#include "node/resp/script/api.h"
#include "node/resp/script/cache.h"
#include "tests/lib/fronts.h"
#include "tests/lib/people.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define SET_FIRST "redis.call('set', KEYS[1], 'changed') "
#define TOO_LONG  "-ERR a script can run for at most"
#define TOO_LARGE "-ERR a script can use at most 32 MiB"
#define TOO_WIDE  "-ERR a table can have at most 16384 keys"
#define ONE_KEY   "-ERR a script can use only one key"

#define MIB_OF_ZEROS "local s = '\\0' for i = 1, 20 do s = s .. s end "

#define TAGGED_BLOCK "MULTI\nSET {t}a 1\nSET {t}b 1\nSET {t}c 1\nEXEC\n"

static struct fronts *fronts;
static struct world *world;
static struct node *node;
static struct session *session;
static struct session_calls calls;
static struct buffer said;
static bool can_lock_sets;
static uint64_t clock_us, tick_us, leader_runs;

static uint64_t cpu_us(void)
{
    return clock_us += tick_us;
}

static void execute(struct execution *execution)
{
    leader_runs += 1;
    executor_run(execution, cpu_us);
}

static bool has_lock_sets(void *client)
{
    (void)client;
    return can_lock_sets;
}

static int set_up(void **state)
{
    (void)state;
    fronts = fronts_new();
    world = fronts_world(fronts);
    node = world_node(world, 0)->turn.node;
    node->settings.execute = execute;
    session = fronts_session(fronts);
    calls = *session->all->calls;
    calls.cpu_us = cpu_us;
    calls.has_lock_sets = has_lock_sets;
    session->all->calls = &calls;
    can_lock_sets = true;
    tick_us = leader_runs = 0;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    fronts_free(fronts);
    buffer_done(&said);
    return 0;
}

__attribute__((format(printf, 1, 2))) static const char *say(const char *format, ...)
{
    static char command[48 << 10] = "resp ";
    va_list values;

    va_start(values, format);
    vsnprintf(command + strlen("resp "), sizeof command - strlen("resp "), format, values);
    va_end(values);
    said.size = 0;
    buffer_add_slice(&said, fronts_run(fronts, slice_of_text(command)));
    buffer_add_u8(&said, 0);
    return (const char *)said.data;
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

static void scripts_and_blocks_run_at_the_leader(void **state)
{
    (void)state;
    assert_string_equal(eval("return redis.call('incr', KEYS[1])"), ":1\r\n");
    assert_has(say(TAGGED_BLOCK), "*3\r\n+OK\r\n+OK\r\n+OK\r\n");
    assert_int_equal(leader_runs, 2);
}

// ---- no effect ----------------------------------------------------------------------------------

static void a_script_that_fails_has_no_effect(void **state)
{
    static const char *const rows[][2] = {
        {"error('boom')", "boom"},
        {"redis.call('get', 'other')", ONE_KEY},
        {"redis.pcall('del', KEYS[1], 'other')", ONE_KEY},
        {"pcall(redis.call, 'rename', KEYS[1], 'other')", ONE_KEY},
        {"redis.call('copy', KEYS[1], 'other')", ONE_KEY},
        {"redis.call('keys', '*')", "only its KEYS"},
        {"redis.call('select', 1)", "not allowed from script"},
        {"redis.call('watch', KEYS[1])", "not allowed from script: 'watch'"},
        {"redis.call('lpush', KEYS[1], 1)", "Unknown Redis command called from script: 'lpush'"},
        {"return {double = 1.5}", "RESP3 type 'double'"},
        {"return {1, {map = {}}}", "RESP3 type 'map'"},
        {"redis.set_repl(redis.REPL_NONE)", "only redis.REPL_ALL"},
        {"error(redis.REDIS_VERSION:sub(1, 2) .. redis.REDIS_VERSION_NUM / 65536)", ": 7.7"},
        {"redis.call('eval', 'return 1', 0)", "not allowed from script"},
        {"redis.call('append', KEYS[1], ('x'):rep(2^20))", "TOO_LARGE"},
        {"redis.call('del', KEYS[1]) redis.call('sadd', KEYS[1], ('x'):rep(2040))", "TOO_LARGE"},
        {"while true do end", TOO_LONG},
        {"while true do pcall(function() while true do end end) end", TOO_LONG},
        {"xpcall(function() while true do end end, function() while true do end end)", TOO_LONG},
        {"xpcall(error, function() while true do end end)", TOO_LONG},
        {"while true do redis.pcall('get', KEYS[1]) end", TOO_LONG},
        {"local function f() return f() end f()", TOO_LONG},
        {"local function f() return 1 + f() end f()", "stack overflow"},
        {"local _ = ('a'):rep(60):find(('a*'):rep(30) .. 'b')", TOO_LONG},
        {"local _ = ('a'):rep(60):gsub(('a-'):rep(30) .. 'b', '')", TOO_LONG},
        {"for _ in ('('):rep(1e5):gmatch('%b()') do end", TOO_LONG},
        {"local _ = ('a'):rep(1e5):match(('a?'):rep(1e5))", "pattern too complex"},
        {"string.rep('', 2^31 - 2)", TOO_LONG},
        {"string.rep('', 2^32 + 2^30)", "out of range"},
        {"table.insert({}, -2^30, 1)", TOO_LONG},
        {"unpack({}, -2^31 + 1, 2^31 - 2)", "too many results"},
        {"local s = 'x' while true do s = s .. s end", TOO_LARGE},
        {"pcall(function() local s = 'x' while true do s = s .. s end end)", TOO_LARGE},
        {"local t = {} for i = 1, 40 do t = {t, t} end cjson.encode(t)", "too large"},
        {"local t = {} for i = 1, 40 do t = {t, t} end return t", TOO_LONG},
        {"local t = {} t[1] = t return t", "at most 100 levels"},
        {"cjson.decode(('['):rep(1e5))", "too many nested"},
        {"cjson.decode((' '):rep(1e6))", "at most 256 KiB"},
    };
    char script[256];

    (void)state;
    say("SET k old\r\n");
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        snprintf(script, sizeof script, SET_FIRST "%s", rows[i][0]);
        assert_has(eval(script), rows[i][1]);
        assert_string_equal(say("GET k\r\nDBSIZE\r\n"), "$3\r\nold\r\n:1\r\n");
    }
    assert_has(say("EVAL \"redis.call('del', 'k')\" 0\r\n"), ONE_KEY);
    assert_has(say("EVAL \"redis.call('del', 'k') redis.call('del', 'j')\" 2 k j\r\n"), ONE_KEY);
    assert_string_equal(say("EXISTS k\r\n"), ":1\r\n");
}

// Steps do not measure the work of one instruction, so the clock is read more often.
static void time_stops_instructions_on_long_strings(void **state)
{
    (void)state;
    tick_us = 10;
    assert_string_equal(eval("local s = 'x' for i = 1, 50000 do local _ = s == s end"), "$-1\r\n");
    assert_has(eval("local s = 'x' for i = 1, 20 do s = s .. s end "
                    "for i = 1, 50000 do local _ = s == s end"),
               TOO_LONG);
}

// The keys of the last script collide only after the table has grown, within one instruction.
static void the_hash_part_of_a_table_is_bounded(void **state)
{
    (void)state;
    assert_string_equal(eval("local t = {} for i = 1, 16384 do t[-i] = i end return t[-9]"),
                        ":9\r\n");
    assert_string_equal(eval("local t = {} for i = 1, 1e5 do t[i] = i end return #t"),
                        ":100000\r\n");
    assert_has(eval("local t = {} pcall(function() for i = 1, 16385 do t[-i] = i end end)"),
               TOO_WIDE);
    assert_has(eval("local t = {} for i = 1, 32769 do t[2^52 + i * 65535] = 1 end"), TOO_WIDE);
}

static void the_buffer_of_the_json_encoder_counts_as_memory(void **state)
{
    (void)state;
    assert_string_equal(eval(MIB_OF_ZEROS "return #cjson.encode(s)"), ":6291458\r\n");
    assert_has(eval(MIB_OF_ZEROS "cjson.encode({s, s, s})"), "too large");
    assert_has(eval(MIB_OF_ZEROS "local t = {} for i = 1, 20 do t[i] = s .. i end "
                                 "cjson.encode(s)"),
               TOO_LARGE);
}

static void a_large_script_needs_free_memory(void **state)
{
    const char *large = SET_FIRST "pcall(function() " MIB_OF_ZEROS "s = s .. s end) return 1";
    size_t memory_max = node->settings.memory_max;

    (void)state;
    node->settings.memory_max = session->all->held_max = 1 << 20;
    assert_has(eval(large), "-TRYAGAIN");
    assert_has(eval("return redis.call('exists', KEYS[1])"), ":0");
    node->settings.memory_max = session->all->held_max = memory_max;
    assert_has(eval(large), ":1");
}

static void the_sandbox_is_closed(void **state)
{
    static const char *const absent[] = {"io",      "os",       "debug",      "package",  "require",
                                         "load",    "loadfile", "loadstring", "dofile",   "print",
                                         "getfenv", "setfenv",  "newproxy",   "coroutine"};
    char script[64];

    (void)state;
    for (size_t i = 0; i < sizeof absent / sizeof *absent; i++) {
        snprintf(script, sizeof script, "return %s", absent[i]);
        assert_has(eval(script), "nonexistent global variable");
    }
    assert_string_equal(eval("return string.dump or cjson.new"), "$-1\r\n");
    assert_has(eval("\033Lua"), "bytecode is not accepted");
    eval("string.left = 1 rawset(_G, 'left', 1)");
    assert_string_equal(eval("return string.left or rawget(_G, 'left')"), "$-1\r\n");
    assert_has(say("EVAL %033000d 0\r\n", 1), "at most 32 KiB");
}

// The scripts differ in their number, and the last ones are too large to be kept.
static void a_repeated_script_has_a_fresh_state(void **state)
{
    static const char changes[] =
        "local found = string.left or rawget(_G, 'left') or getmetatable('').left or cjson.new "
        "for i = 1, 3000 do string[i .. 'x'] = {} end "
        "string.left, getmetatable('').left = 1, 1 rawset(_G, 'left', 1) "
        "assert(cjson.decode(cjson.encode({('x'):rep(5000), cjson.null}))[2] == cjson.null) "
        "found = found or cjson.new "
        "redis, cjson.encode = nil return found or ";
    struct buffer script = {0};
    char expected[16];

    (void)state;
    for (int i = 0; i < 130; i++) {
        script.size = 0;
        for (int j = 0; i >= 120 && j < 2000; j++)
            buffer_add_format(&script, "type'%d' ", j);
        buffer_add_format(&script, "%s%d%c", changes, i / 3 % 20, 0);
        snprintf(expected, sizeof expected, ":%d\r\n", i / 3 % 20);
        assert_string_equal(eval((const char *)script.data), expected);
    }
    buffer_done(&script);
    for (int i = 0; i < 2; i++)
        assert_has(eval("return return"), "Error compiling script");
}

static void permissions_apply_to_each_call(void **state)
{
    (void)state;
    say("SET k old\r\n");
    people_add(world);
    assert_int_equal(people_give(world, "reader", ACCESS_READ, "$redis.0"), 0);
    fronts_log_in(fronts, people_user("reader"));
    assert_string_equal(eval("return redis.call('get', KEYS[1])"), "$3\r\nold\r\n");
    assert_has(eval(SET_FIRST), "-NOPERM");
    assert_has(eval("return redis.pcall('del', KEYS[1])"), "-NOPERM");
    assert_has(say("MULTI\r\nGET k\r\nINCR k\r\nEXEC\r\n"), "*2\r\n$3\r\nold\r\n-NOPERM");
    fronts_log_in(fronts, people_user("eve"));
    leader_runs = 0;
    assert_has(eval("return 1"), "-NOPERM");
    assert_int_equal(leader_runs, 0);
}

// ---- blocks -------------------------------------------------------------------------------------

static void nothing_commits_after_a_failed_watch(void **state)
{
    (void)state;
    assert_has(say("WATCH %03000d\r\n", 0), "TOO_LARGE");
    assert_has(say("WATCH k\r\nMULTI\r\nSET k 2\r\nEXEC\r\n"), "*-1\r\n");
    assert_string_equal(say("DBSIZE\r\n"), ":0\r\n");
}

static void a_watched_block_with_a_second_key_writes_nothing(void **state)
{
    static const char *const rows[][2] = {
        {"WATCH k", "SET other 1"},         {"WATCH k other", "PING"},
        {"WATCH k\r\nWATCH other", "PING"}, {"WATCH other", "PING"},
        {"WATCH k", "EVAL return 0"},       {"WATCH k\r\nSELECT 1", "PING"}};

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        assert_has(say("%s\r\nMULTI\r\nSET k 1\r\n%s\r\n", rows[i][0], rows[i][1]),
                   "-NOTSUPPORTED");
        assert_has(say("EXEC\r\n"), "-EXECABORT");
        assert_string_equal(say("DBSIZE\r\n"), ":0\r\n");
    }
}

static void only_blocks_that_no_lock_isolates_are_refused(void **state)
{
    static const char *const isolated[] = {"INCR a\nINCR b",
                                           "MSET c 1 d 1",
                                           "INCR {t}a\nSELECT 1\nINCR {t}b\nSELECT 0",
                                           "INCR {t}a\nMGET {t}a {t}b",
                                           "INCR a\nQUORATE GET b",
                                           "DBSIZE",
                                           "PING"};
    static const char *const refused[] = {"DBSIZE", "FLUSHDB", "KEYS *", "QUORATE LEVEL one"};

    (void)state;
    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++) {
        assert_has(say("MULTI\nINCR a\nINCR b\n%s\nEXEC\n", refused[i]), "cannot be isolated");
        assert_string_equal(say("DBSIZE\r\n"), ":0\r\n");
    }
    for (size_t i = 0; i < 2 * sizeof isolated / sizeof *isolated; i++) {
        can_lock_sets = i % 2;
        assert_null(strstr(say("MULTI\n%s\nEXEC\n", isolated[i / 2]), "\n-"));
    }
}

// ---- refusals -----------------------------------------------------------------------------------

static void refusals_are_counted_in_a_bounded_table(void **state)
{
    (void)state;
    session->all->may_flush = false;
    say("LPUSH k 1\r\nCLIENT TRACKING on\r\nFLUSHDB\r\n\"a\\nb\"\r\nGET\r\n");
    eval("redis.pcall('lpush', KEYS[1], 1)");
    eval("redis.call('get', 'second')");
    assert_has(say("INFO refused\r\n"),
               "refused_lpush:2\r\nrefused_client|tracking:1\r\n"
               "refused_flushdb:1\r\nrefused_other:1\r\nrefused_eval:1\r\n\r\n");
    for (int i = 0; i < 100; i++)
        say("x%c%c\r\n", 'a' + i / 10, 'a' + i % 10);
    assert_int_equal(session->all->refusals.count, REFUSALS_MAX);
    people_add(world);
    say("XADD k 1 a\r\n");
    fronts_log_in(fronts, people_user("root"));
    assert_has(say("INFO refused\r\n"), "refused_other:42\r\n");
}

// ---- large keys ---------------------------------------------------------------------------------

static void scripts_read_and_change_a_large_hash(void **state)
{
    (void)state;
    eval("for i = 1, 500 do redis.call('hset', KEYS[1], i, i + 1) end");
    assert_string_equal(eval("local next = redis.call('hget', KEYS[1], 7)"
                             "return redis.call('hincrby', KEYS[1], next, 1)"),
                        ":10\r\n");
    assert_has(say("MULTI\r\nHSET k new 1 1 2\r\nHLEN k\r\nHDEL k new\r\nHLEN k\r\nEXEC\r\n"),
               ":1\r\n:501\r\n:1\r\n:500\r\n");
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

// Each look at the clock takes a tick, so both scripts need between 100 and 400 ms.
static void a_script_on_many_entries_gets_more_time(void **state)
{
    (void)state;
    eval("for i = 1, 5000 do redis.call('sadd', KEYS[1], i) end");
    tick_us = 50;
    assert_has(eval("for i = 1, 3e6 do end"), TOO_LONG);
    assert_string_equal(eval("redis.call('del', KEYS[1]) "
                             "for i = 1, 3e6 do end return 1"),
                        ":1\r\n");
}

// ---- sharing the event loop ---------------------------------------------------------------------

static void only_long_scripts_wait_for_their_turn(void **state)
{
    static const char script[] = "for i = 1, 1e5 do end return redis.call('incr', KEYS[1])";
    uint64_t ended_us;

    (void)state;
    tick_us = 100;
    assert_string_equal(eval(script), ":1\r\n");
    ended_us = world_now_us(world);
    assert_string_equal(eval("return redis.call('incr', KEYS[1])"), ":2\r\n");
    assert_in_range(world_now_us(world) - ended_us, 0, RUN_SHORT_US);
    assert_string_equal(eval(script), ":3\r\n");
    assert_in_range(world_now_us(world) - ended_us, 2 * RUN_SHORT_US, 3 * RUN_LONG_US);
}

static void a_pipeline_of_scripts_yields(void **state)
{
    const struct buffer *output = calls.output(fronts);

    (void)state;
    tick_us = 600;
    for (int i = 0; i < 10; i++)
        session_take(session, slice_of_text("EVAL \"return 1\" 0\r\n"));
    assert_in_range(output->size, 4, 16);
    while (session->is_due)
        session_work(session);
    assert_int_equal(output->size, 40);
}

// ---- the cache ----------------------------------------------------------------------------------

static void forget_as_another_node(void)
{
    cache_flush(session);
}

static void a_loaded_script_reaches_other_nodes_but_not_other_users(void **state)
{
    struct digest digest = digest_of(slice_of_text("return 7"));

    (void)state;
    people_add(world);
    assert_int_equal(people_give(world, "keeper", ACCESS_ADMIN, ""), 0);
    fronts_log_in(fronts, people_user("root"));
    say("SCRIPT LOAD \"return 7\"\r\n");
    forget_as_another_node();
    assert_string_equal(say("EVALSHA %s 0\r\nDBSIZE\r\n", digest.hex), ":7\r\n:0\r\n");
    fronts_log_in(fronts, people_user("keeper"));
    assert_has(say("EVALSHA %s 0\r\n", digest.hex), "-NOSCRIPT");
    say("SCRIPT FLUSH\r\n");
    fronts_log_in(fronts, people_user("root"));
    forget_as_another_node();
    assert_string_equal(say("SCRIPT EXISTS %s\r\n", digest.hex), "*1\r\n:1\r\n");
}

static void both_caches_are_bounded(void **state)
{
    struct digest first = digest_of(slice_of_text("return 7"));
    struct store_totals totals;

    (void)state;
    say("EVAL \"return 7\" 0\r\n");
    for (int i = 0; i < 300; i++)
        say("EVAL --%032000d 0\r\n", i);
    assert_has(say("EVALSHA %s 0\r\n", first.hex), "-NOSCRIPT");
    for (int i = 0; i < 1500; i++)
        say("SCRIPT LOAD --%d\r\n", i);
    store_totals(world_node(world, 0)->turn.store, &totals);
    assert_in_range(totals.keys, 800, 1024);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(scripts_and_blocks_run_at_the_leader),
        TEST(a_script_that_fails_has_no_effect),
        TEST(time_stops_instructions_on_long_strings),
        TEST(the_hash_part_of_a_table_is_bounded),
        TEST(the_buffer_of_the_json_encoder_counts_as_memory),
        TEST(a_large_script_needs_free_memory),
        TEST(the_sandbox_is_closed),
        TEST(a_repeated_script_has_a_fresh_state),
        TEST(permissions_apply_to_each_call),
        TEST(nothing_commits_after_a_failed_watch),
        TEST(a_watched_block_with_a_second_key_writes_nothing),
        TEST(only_blocks_that_no_lock_isolates_are_refused),
        TEST(refusals_are_counted_in_a_bounded_table),
        TEST(scripts_read_and_change_a_large_hash),
        TEST(a_script_on_many_entries_gets_more_time),
        TEST(only_long_scripts_wait_for_their_turn),
        TEST(a_pipeline_of_scripts_yields),
        TEST(a_loaded_script_reaches_other_nodes_but_not_other_users),
        TEST(both_caches_are_bounded),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
