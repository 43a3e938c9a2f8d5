// SPDX-License-Identifier: Apache-2.0
// Programs on a real node in virtual time. The reference is a second node, which runs the same
// commands one by one.
#include "base/rng.h"
#include "node/data/group.h"
#include "node/data/program.h"
#include "node/resp/session.h"
#include "tests/lib/fronts.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

// K, H, S and Z are keys that mostly hold one type each, A is any of them, and # is a number.
static const char *const forms[] = {"set K #",
                                    "set A x",
                                    "set K # exat 400000#",
                                    "set K # nx",
                                    "set K # xx keepttl",
                                    "get A",
                                    "incrby K #",
                                    "incr A",
                                    "append K 1",
                                    "getdel K",
                                    "mget K A",
                                    "del A",
                                    "type A",
                                    "exists A A",
                                    "expireat A 400000#",
                                    "expireat A 400000# gt",
                                    "expiretime A",
                                    "persist A",
                                    "rename A A",
                                    "copy A A replace",
                                    "hset H # # # #",
                                    "hsetnx H # #",
                                    "hincrby H # #",
                                    "hincrby H 1 #",
                                    "hdel H # #",
                                    "hmget H 1 # #",
                                    "hlen H",
                                    "hlen A",
                                    "sadd S # # #",
                                    "srem S # #",
                                    "scard S",
                                    "smismember S # #",
                                    "zadd Z # # # #",
                                    "zadd Z gt ch # #",
                                    "zincrby Z # #",
                                    "zrem Z #",
                                    "zcard Z",
                                    "zpopmin Z 9",
                                    "zpopmax Z",
                                    "zrange Z 0 -1 withscores",
                                    "zrevrangebyscore Z # #",
                                    "zrank Z #",
                                    "zrevrank Z #",
                                    "zrange Z 20 22",
                                    "zrevrangebyscore Z # 0 limit 9 2",
                                    "zlexcount Z [# (#",
                                    "zrangebylex Z [# + limit 5 2",
                                    "zmpop 2 Z A min count 2",
                                    "zcount Z # #",
                                    "zremrangebyrank Z 3 20"};

static void form_add(struct rng *rng, const char *form, struct buffer *out)
{
    for (; *form; form++) {
        if (*form == '#')
            buffer_add_format(out, "%d", 1000 + (int)rng_below(rng, 150));
        else if (*form >= 'A' && *form <= 'Z')
            buffer_add_format(out, "{t}%c", *form == 'A' ? "KHSZ"[rng_below(rng, 4)] : *form);
        else
            buffer_add_u8(out, (uint8_t)*form);
    }
}

static struct slice run(struct fronts *fronts, const char *before, struct slice commands,
                        const char *after)
{
    struct buffer text = {0};
    struct slice reply;

    buffer_add_format(&text, "redis %s%.*s%s", before, (int)commands.size,
                      (const char *)commands.data, after);
    reply = fronts_run(fronts, buffer_slice(&text));
    buffer_done(&text);
    return reply;
}

static void expect_end(struct slice commands, struct slice got, struct slice wanted)
{
    if (got.size < wanted.size ||
        memcmp(got.data + got.size - wanted.size, wanted.data, wanted.size) != 0)
        fail_msg("%.*s\n%.*s\nwanted:\n%.*s", (int)commands.size, (const char *)commands.data,
                 (int)got.size, (const char *)got.data, (int)wanted.size,
                 (const char *)wanted.data);
}

static void expect(struct fronts *fronts, const char *commands, const char *end)
{
    expect_end(slice_of_text(commands), run(fronts, "", slice_of_text(commands), ""),
               slice_of_text(end));
}

// A third of the rounds are plain on both nodes, so plain commands also read what commits wrote.
static void blocks_match_plain_commands(void **state)
{
    struct fronts *tested = *state, *reference = fronts_new();
    struct buffer commands = {0};
    struct rng rng;

    rng_init(&rng, 1);
    fronts_use_programs(reference, false);
    for (int round = 0; round < 500; round++) {
        bool is_block = rng_below(&rng, 3), refills = round % 12 == 0;
        struct slice text;

        commands.size = 0;
        form_add(&rng, refills ? "del K H S Z" : "exists A", &commands);
        for (uint64_t i = refills ? rng_below(&rng, 40) : 0; i > 0; i--)
            form_add(&rng, "|hset H # #|sadd S #|zadd Z # # # #", &commands);
        for (uint64_t i = 1 + rng_below(&rng, 8); i > 0; i--) {
            buffer_add_u8(&commands, '|');
            form_add(&rng, forms[rng_below(&rng, sizeof forms / sizeof *forms)], &commands);
        }
        text = buffer_slice(&commands);
        expect_end(text, run(tested, is_block ? "multi|" : "", text, is_block ? "|exec" : ""),
                   run(reference, "", text, ""));
    }
    buffer_done(&commands);
    fronts_free(reference);
}

static void a_failed_script_writes_nothing(void **state)
{
    expect(*state,
           "hset {t}h a 1|eval redis.call('expire',KEYS[1],9);redis.call('set',KEYS[2],1);error() "
           "2 {t}h {t}k|ttl {t}h|exists {t}k",
           ":-1\r\n:0\r\n");
    expect(*state, "eval redis.call('del',KEYS[1]);redis.call('get','{t}x') 1 {t}h|hlen {t}h",
           "KEYS must list them: nothing was written\r\n:1\r\n");
    expect(*state, "eval redis.call('del',KEYS[1]);repeat\tuntil(nil) 1 {t}h|hlen {t}h",
           "on large keys: nothing was written\r\n:1\r\n");
}

static void a_failed_script_undoes_nothing_else_in_its_block(void **state)
{
    expect(*state,
           "multi|incr k|eval redis.call('del','k');error() 1 k|eval "
           "return(redis.call('incr','k')) 1 k|exec|get k",
           ":2\r\n$1\r\n2\r\n");
}

// Only one commit can do this, so the test fails if the leader declines programs.
static void a_watched_block_swaps_keys(void **state)
{
    expect(*state,
           "mset {t}a 1 {t}b 2|watch {t}a|multi|rename {t}a {t}c|rename {t}b {t}a|rename {t}c "
           "{t}b|exec|get {t}a",
           "$1\r\n2\r\n");
}

static void a_script_may_use_one_of_unrelated_keys(void **state)
{
    expect(*state, "eval return(redis.call('incr',KEYS[2])) 2 a b|get b", ":1\r\n$1\r\n1\r\n");
}

static void a_block_states_the_limit_on_names(void **state)
{
    struct buffer field = {0};

    buffer_add_format(&field, "%02039d", 0);
    expect_end(slice_of_text("hget"), run(*state, "multi|hget k ", buffer_slice(&field), "|exec"),
               slice_of_text(GROUP_SIZE_TEXT "\r\n"));
    buffer_done(&field);
}

static void watch_sees_commits(void **state)
{
    expect(*state, "incr k|watch k|multi|incr k|unwatch|exec", "*2\r\n:2\r\n+OK\r\n");
    expect(*state, "watch k|eval redis.call('incrby','k',0) 1 k|multi|incr k|exec", "*-1\r\n");
}

static void expect_nonatomic(struct fronts *fronts, char count)
{
    struct slice info = run(fronts, "info stats", slice_of_text(""), "");
    static const char counts[] = "nonatomic_requests:";
    const char *found = memmem(info.data, info.size, counts, sizeof counts - 1);

    assert_true(found && found[sizeof counts - 1] == count);
}

static void commands_of_the_connection_leave_a_block_atomic(void **state)
{
    expect(*state,
           "multi|select 2|incr {t}a|client setname x|select 99|incrby {t}b 5|select 3|exec|"
           "exists {t}a|select 2|get {t}b|client getname",
           "*6\r\n+OK\r\n:1\r\n+OK\r\n-ERR DB index is out of range\r\n:5\r\n+OK\r\n"
           ":0\r\n+OK\r\n$1\r\n5\r\n$1\r\nx\r\n");
    expect(*state,
           "multi|incr k|script load return(7)|evalsha bc70ae583496ef68242126e5f723b4224435af02 "
           "0|exec",
           "af02\r\n:7\r\n");
    expect_nonatomic(*state, '0');
}

static void refused_scripts_leave_a_block_atomic(void **state)
{
    expect(*state, "multi|incr k|evalsha 0 1 k|incr k|exec", "Please use EVAL.\r\n:2\r\n");
    expect(*state, "multi|incr k|eval return -1|incr k|exec", "negative\r\n:4\r\n");
    expect(*state, "multi|incr k|eval redis.call('del','k');redis.call('get','x') 1 k|incr k|exec",
           "KEYS must list them: nothing was written\r\n:6\r\n");
    expect_nonatomic(*state, '0');
}

static void a_block_beyond_the_commit_limit_runs_once(void **state)
{
    struct buffer commands = {0};

    for (int i = 0; i < 90; i++)
        buffer_add_format(&commands, "|setrange {t}%d 50000 x|incr {t}n", i);
    (void)run(*state, "multi", buffer_slice(&commands), "|exec");
    expect(*state, "strlen {t}89|get {t}n", ":50001\r\n$2\r\n90\r\n");
    expect_nonatomic(*state, '1');
    buffer_done(&commands);
}

static void an_oversized_script_is_counted_or_refused(void **state)
{
    static const char script[] =
        "eval redis.call('del',KEYS[1])for\ti=1,17000\tdo\tredis.call('sadd',KEYS[1],i)end;"
        "redis.call('expireat',KEYS[1],4e9)return(redis.call('del',KEYS[2])) 2 {t}s {t}n";
    static const char two_keys[] = "eval for\ti=1,17000\tdo\tredis.call('sadd',KEYS[1],i)end;"
                                   "return(redis.call('incr',KEYS[2])) 2 {t}x {t}n";

    expect(*state, "hincrby {t}s f 1|incr {t}n", ":1\r\n");
    fronts_session(*state)->all->requires_atomicity = true;
    expect(*state, script, "too large for one commit: nothing was written\r\n");
    fronts_session(*state)->all->requires_atomicity = false;
    expect(*state, two_keys, "or use MULTI without WATCH: nothing was written\r\n");
    expect(*state, "exists {t}x|get {t}n", ":0\r\n$1\r\n1\r\n");
    expect(*state, script, ":1\r\n");
    expect(*state, "scard {t}s|expiretime {t}s|get {t}n", ":17000\r\n:4000000000\r\n$-1\r\n");
    expect_nonatomic(*state, '1');
}

// Virtual time limits only a script's steps. Each loop exceeds that limit if one of its calls
// takes a step for every earlier round.
static void a_call_costs_no_more_after_many_others(void **state)
{
    static const struct {
        int stored, rounds;
        const char *body;
    } loops[] = {
        {0, 4000, "r('hset',k,i,i)r('expire',k,1000)"},
        {0, 4000, "r('sadd',k,i)r('srem',k,i)"},
        {0, 4000, "r('sadd',k,i)assert(r('spop',k)==i..'')"},
        {0, 4000, "r('hset',k,i,i)assert(r('del',k)==1)"},
        {0, 4000, "r('hset',k,0,0,i,i)r('hdel',k,i)r('hset',k,-i,i)r('hdel',k,-i)"},
        {0, 4000, "r('zadd',k,i,i)assert(r('zrank',k,i)==i-1)"},
        {0, 4000, "r('zadd',k,i,i)r('zremrangebyscore',k,0,i-9)"},
        {0, 4000, "r('zadd',k,0,i)assert(r('zlexcount',k,'[0','+')==i)"},
        {99, 4000, "r('zadd',k,i,-i)assert(r('zcard',k)==99+i)"},
        {5000, 2400, "assert(r('zpopmin',k)[1]+r('zpopmax',k)[1]==5001)"},
        {5000, 2000,
         "r('zadd',k,9999,-i)assert(r('zrangebyscore',k,0,9999,'limit',2499,1)[1]=='2500')"}};
    struct buffer text = {0};
    int failed = 0;

    for (size_t i = 0; i < sizeof loops / sizeof *loops; i++) {
        struct slice reply;

        text.size = 0;
        buffer_add_format(&text,
                          "eval for\ti=1,%d\tdo\tredis.call('zadd',KEYS[1],i,i)end 1 k%zu|"
                          "eval local\tr,k=redis.call,KEYS[1]for\ti=1,%d\tdo\t%send 1 k%zu",
                          loops[i].stored, i, loops[i].rounds, loops[i].body, i);
        reply = run(*state, "", buffer_slice(&text), "");
        if (!slice_is(reply, "$-1\r\n$-1\r\n")) {
            print_error("%s: %.*s", loops[i].body, (int)reply.size, (const char *)reply.data);
            failed += 1;
        }
    }
    buffer_done(&text);
    assert_int_equal(failed, 0);
    expect_nonatomic(*state, '0');
}

static void queued_scripts_draw_different_numbers(void **state)
{
    const size_t size = strlen(":123456789\r\n");
    const struct slice draw = slice_of_text("eval return(math.random(1e8,9e8)) 0");
    struct slice reply;

    fronts_session(*state)->script_us = RUN_LONG_US; // so both wait for the connection's next turn
    reply = run(*state, "eval return(math.random(1e8,9e8)) 0|", draw, "");
    assert_int_equal(reply.size, 2 * size);
    assert_memory_not_equal(reply.data, reply.data + size, size);
}

static int begin(void **state)
{
    *state = fronts_new();
    return 0;
}

static int end(void **state)
{
    fronts_free(*state);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(blocks_match_plain_commands, begin, end),
        cmocka_unit_test_setup_teardown(a_failed_script_writes_nothing, begin, end),
        cmocka_unit_test_setup_teardown(a_script_may_use_one_of_unrelated_keys, begin, end),
        cmocka_unit_test_setup_teardown(a_failed_script_undoes_nothing_else_in_its_block, begin,
                                        end),
        cmocka_unit_test_setup_teardown(a_watched_block_swaps_keys, begin, end),
        cmocka_unit_test_setup_teardown(commands_of_the_connection_leave_a_block_atomic, begin,
                                        end),
        cmocka_unit_test_setup_teardown(refused_scripts_leave_a_block_atomic, begin, end),
        cmocka_unit_test_setup_teardown(a_block_states_the_limit_on_names, begin, end),
        cmocka_unit_test_setup_teardown(an_oversized_script_is_counted_or_refused, begin, end),
        cmocka_unit_test_setup_teardown(watch_sees_commits, begin, end),
        cmocka_unit_test_setup_teardown(a_block_beyond_the_commit_limit_runs_once, begin, end),
        cmocka_unit_test_setup_teardown(a_call_costs_no_more_after_many_others, begin, end),
        cmocka_unit_test_setup_teardown(queued_scripts_draw_different_numbers, begin, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
