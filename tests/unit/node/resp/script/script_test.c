// SPDX-License-Identifier: Apache-2.0
// Scripts and blocks where they differ from Redis: one key, limits, conflicts and the cache.
// resp_answers.txt has what they share with Redis.
#include "base/err.h"
#include "node/resp/script/cache.h"
#include "tests/lib/typed_store.h"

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

    (void)state;
    store.is_full = true;
    assert_has(eval(large), "-TRYAGAIN");
    assert_has(eval("return redis.call('exists', KEYS[1])"), ":0");
    store.is_full = false;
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
        assert_int_equal(store.count, 0);
    }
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

static void blocks_without_isolation_are_counted_or_refused(void **state)
{
    static const char *const rows[][2] = {{"INCR a\nINCR b", "hash tag"},
                                          {"MSET c 1 d 1", "hash tag"},
                                          {"INCR {t}a\nSELECT 0\nINCR {t}b", "'select'"},
                                          {"INCR {t}a\nDBSIZE", "'dbsize'"},
                                          {"INCR {t}a\nMGET {t}a {t}b", "16384 shards"}};

    (void)state;
    say(TAGGED_BLOCK "MULTI\nINCR a\nPING\nEXEC\nMULTI\nDBSIZE\nEXEC\nMULTI\nEXEC\nMSET a 1 b 1\n");
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        uint64_t generation = store.generation;

        store.lacks_lock_sets = strstr(rows[i][1], "shards");
        store.all.requires_isolation = true;
        assert_has(say("MULTI\n%s\nEXEC\n", rows[i][0]), rows[i][1]);
        assert_int_equal(store.generation, generation);
        store.all.requires_isolation = false;
        assert_null(strchr(say("MULTI\n%s\nEXEC\n", rows[i][0]), '-'));
        assert_int_equal(store.all.unisolated, i + 1);
    }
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

// ---- refusals -----------------------------------------------------------------------------------

static void refusals_are_counted_in_a_bounded_table(void **state)
{
    (void)state;
    store.all.may_flush = false;
    say("LPUSH k 1\r\nCLIENT TRACKING on\r\nFLUSHDB\r\n\"a\\nb\"\r\nGET\r\n");
    eval("redis.pcall('lpush', KEYS[1], 1)");
    eval("redis.call('get', 'second')");
    assert_has(say("INFO refused\r\n"),
               "refused_lpush:2\r\nrefused_client|tracking:1\r\n"
               "refused_flushdb:1\r\nrefused_other:1\r\nrefused_eval:1\r\n\r\n");
    for (int i = 0; i < 100; i++)
        say("x%c%c\r\n", 'a' + i / 10, 'a' + i % 10);
    assert_int_equal(store.all.refusals.count, REFUSALS_MAX);
    store.asks_who = true;
    say("XADD k 1 a\r\nAUTH ada secret\r\n");
    assert_has(say("INFO refused\r\n"), "refused_other:42\r\n");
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

static void a_pipeline_of_scripts_yields(void **state)
{
    (void)state;
    tick_us = 600;
    for (int i = 0; i < 10; i++)
        session_take(&store.session, slice_of_text("EVAL \"return 1\" 0\r\n"));
    assert_in_range(store.output.size, 4, 16);
    assert_int_equal(strlen(typed_store_heard(&store)), 40);
}

// ---- the cache ----------------------------------------------------------------------------------

static void forget_as_another_node(void)
{
    cache_flush(&store.session);
}

static void a_loaded_script_reaches_other_nodes_but_not_other_users(void **state)
{
    struct digest digest = digest_of(slice_of_text("return 7"));

    (void)state;
    say("SCRIPT LOAD \"return 7\"\r\n");
    forget_as_another_node();
    assert_string_equal(say("EVALSHA %s 0\r\nDBSIZE\r\n", digest.hex), ":7\r\n:0\r\n");
    store.is_ada = true;
    assert_has(say("EVALSHA %s 0\r\n", digest.hex), "-NOSCRIPT");
    say("SCRIPT FLUSH\r\n");
    store.is_ada = false;
    forget_as_another_node();
    assert_string_equal(say("SCRIPT EXISTS %s\r\n", digest.hex), "*1\r\n:1\r\n");
}

static void both_caches_are_bounded(void **state)
{
    struct digest first = digest_of(slice_of_text("return 7"));

    (void)state;
    say("EVAL \"return 7\" 0\r\n");
    for (int i = 0; i < 300; i++)
        say("EVAL --%032000d 0\r\n", i);
    assert_has(say("EVALSHA %s 0\r\n", first.hex), "-NOSCRIPT");
    for (int i = 0; i < 1500; i++)
        say("SCRIPT LOAD --%d\r\n", i);
    assert_in_range(store.count, 800, 1024);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_script_that_fails_has_no_effect),
        TEST(time_stops_instructions_on_long_strings),
        TEST(the_hash_part_of_a_table_is_bounded),
        TEST(the_buffer_of_the_json_encoder_counts_as_memory),
        TEST(a_large_script_needs_free_memory),
        TEST(the_sandbox_is_closed),
        TEST(a_repeated_script_has_a_fresh_state),
        TEST(permissions_apply_to_each_call),
        TEST(a_string_is_committed_by_one_write),
        TEST(a_script_runs_again_if_its_key_expires_before_the_commit),
        TEST(a_failed_commit_reports_its_outcome),
        TEST(a_reader_deletes_nothing),
        TEST(a_record_that_was_found_absent_is_deleted_everywhere),
        TEST(a_watched_counter_commits_by_compare_and_set),
        TEST(a_stale_read_fails_the_watch),
        TEST(nothing_commits_after_a_failed_watch),
        TEST(a_watched_block_with_a_second_key_writes_nothing),
        TEST(a_fault_ends_a_tagged_block),
        TEST(a_block_that_has_written_waits_out_an_overload),
        TEST(blocks_without_isolation_are_counted_or_refused),
        TEST(a_later_key_may_expire_during_the_commit),
        TEST(an_expiring_large_key_is_not_renewed_in_part),
        TEST(a_conflict_on_a_later_key_is_incomplete),
        TEST(only_permitted_and_declared_keys_are_used),
        TEST(refusals_are_counted_in_a_bounded_table),
        TEST(only_the_fields_that_a_script_uses_are_read),
        TEST(a_block_beyond_the_limits_runs_command_by_command),
        TEST(long_scripts_take_turns_with_other_work),
        TEST(a_long_script_does_not_read_the_whole_key),
        TEST(a_pipeline_of_scripts_yields),
        TEST(a_loaded_script_reaches_other_nodes_but_not_other_users),
        TEST(both_caches_are_bounded),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
