// SPDX-License-Identifier: Apache-2.0
// The deadline that each writing command gives a key in a database with a TTL. TTL reports only the
// first entry, so the test also counts the entries after all deadlines have passed.
#include "tests/lib/fronts.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { NEVER = -1, ABSENT = -2, BUCKET = 5, OWN = 8 }; // replies of TTL, in seconds
enum { KEPT = 0 };

#define STRING "set K 1"
#define HASH   "hset K a 1 b 2"
#define SET    "sadd K a b"
#define SORTED "zadd K 1 a 2 b"
#define RESTORE                                                                                    \
    "eval return(redis.call('restore',KEYS[1],0,redis.call('dump',KEYS[2]),'replace')) 2 K {K}s"

static const struct row {
    const char *before, *command;
    int existing, created; // the TTL afterwards, of a key that existed and of one that did not
    int size;              // entries of the key that existed
} rows[] = {
    {STRING, "set K 2", BUCKET, BUCKET, 1},
    {STRING, "set K 2 xx", BUCKET, ABSENT, 1},
    {STRING, "mset K 2", BUCKET, BUCKET, 1},
    {STRING, "getset K 2", BUCKET, BUCKET, 1},
    {STRING, "setex K 8 2", OWN, OWN, 1},
    {STRING, "psetex K 8000 2", OWN, OWN, 1},
    {STRING, "setnx K 2", KEPT, BUCKET, 1},
    {STRING, "set K 2 keepttl", KEPT, BUCKET, 1},
    {STRING, "set K 2 get keepttl", KEPT, BUCKET, 1},
    {STRING, "append K 2", KEPT, BUCKET, 1},
    {STRING, "setrange K 0 2", KEPT, BUCKET, 1},
    {STRING, "incrbyfloat K 0.5", KEPT, BUCKET, 1},
    {STRING, "getex K", KEPT, ABSENT, 1},
    {STRING, "incr K", KEPT, NEVER, 1},
    {STRING, "incrby K 2", KEPT, NEVER, 1},
    {STRING, "decr K", KEPT, NEVER, 1},
    {STRING, "decrby K 2", KEPT, NEVER, 1},
    {HASH, "set K 2", BUCKET, BUCKET, 1},
    {HASH, "set K 2 keepttl", KEPT, BUCKET, 1},
    {HASH, "hset K a 9", KEPT, BUCKET, 2},
    {HASH, "hset K c 9", KEPT, BUCKET, 3},
    {HASH, "hmset K a 9 c 9 d 9", KEPT, BUCKET, 4},
    {HASH, "hsetnx K c 9", KEPT, BUCKET, 3},
    {HASH, "hincrbyfloat K a 0.5|hincrbyfloat K c 0.5", KEPT, BUCKET, 3},
    {HASH, "hincrby K a 1|hincrby K c 1|hset K d 1", KEPT, NEVER, 4},
    {HASH, "hdel K a|hset K a 1", KEPT, BUCKET, 2},
    {HASH, "hdel K a b|hset K a 1", BUCKET, BUCKET, 1},
    {HASH, "del K|hset K a 1", BUCKET, BUCKET, 1},
    {HASH, "rename K {K}s|renamenx {K}s K", KEPT, ABSENT, 2},
    {HASH, "copy K {K}s|copy {K}s K replace", KEPT, ABSENT, 2},
    {HASH, "sadd {K}s x y z|" RESTORE, NEVER, NEVER, 3},
    {SET, "sadd K a", KEPT, BUCKET, 2},
    {SET, "sadd K c d", KEPT, BUCKET, 4},
    {SORTED, "zadd K 9 a", KEPT, BUCKET, 2},
    {SORTED, "zadd K 9 c 9 d", KEPT, BUCKET, 4},
    {SORTED, "zadd K gt 9 a 9 c", KEPT, BUCKET, 3},
    {SORTED, "zadd K incr 9 c", KEPT, BUCKET, 3},
    {SORTED, "zincrby K 9 a", KEPT, BUCKET, 2},
};

enum history { OLDER_THAN_TTL, PERSISTED, EXPIRING, MISSING, HISTORIES };
enum { KEYS = sizeof rows / sizeof *rows * HISTORIES };

// Replaces the word K by the key's number. Returns the number in the last reply, or 0.
static int run(struct fronts *fronts, int key, const char *commands)
{
    struct buffer text = {0};
    struct slice reply;
    const char *last;
    int number;

    buffer_add_format(&text, "redis ");
    for (const char *at = commands; *at; at++) {
        if (*at == 'K' && at[1] != 'E')
            buffer_add_format(&text, "%d", key);
        else
            buffer_add_u8(&text, (uint8_t)*at);
    }
    reply = fronts_run(fronts, buffer_slice(&text));
    text.size = 0;
    buffer_add_slice(&text, reply);
    buffer_add_u8(&text, 0);
    last = memrchr(text.data, ':', text.size);
    number = last ? (int)strtol(last + 1, NULL, 10) : 0;
    buffer_done(&text);
    return number;
}

static int ttl_wanted(int key)
{
    const struct row *row = &rows[key / HISTORIES];

    if (key % HISTORIES == MISSING)
        return row->created;
    if (row->existing != KEPT)
        return row->existing;
    return key % HISTORIES == EXPIRING ? OWN : NEVER;
}

static void command_check(struct fronts *fronts, int key, bool is_block)
{
    const struct row *row = &rows[key / HISTORIES];
    int ttl;

    if (key % HISTORIES == PERSISTED || key % HISTORIES == EXPIRING) {
        run(fronts, key, row->before);
        assert_int_equal(
            run(fronts, key, key % HISTORIES == PERSISTED ? "persist K" : "expire K 8"), 1);
    }
    run(fronts, key, is_block ? "multi" : "ping");
    run(fronts, key, row->command);
    run(fronts, key, is_block ? "exists K|exec" : "ping");
    ttl = run(fronts, key, "ttl K");
    if (ttl != ttl_wanted(key))
        fail_msg("%s, history %d: the TTL is %d", row->command, key % HISTORIES, ttl);
}

// The commands for the other types fail.
static int size_of(struct fronts *fronts, int key)
{
    return run(fronts, key, "exists K|hlen K|scard K|zcard K");
}

static void rows_check(bool uses_programs, bool is_block)
{
    struct fronts *fronts = fronts_new();

    fronts_use_programs(fronts, uses_programs);
    for (int key = OLDER_THAN_TTL; key < KEYS; key += HISTORIES)
        run(fronts, key, rows[key / HISTORIES].before);
    fronts_run(fronts, slice_of_text("native bucket_set [\"$redis.0\", {\"ttl_ms\": 5000}]"));
    for (int key = 0; key < KEYS; key++)
        command_check(fronts, key, is_block);
    fronts_delay_redis(fronts, UINT64_C(2000000) * OWN);
    run(fronts, 0, "set pause 1");
    fronts_delay_redis(fronts, 0);
    for (int key = 0; key < KEYS; key++) {
        const struct row *row = &rows[key / HISTORIES];
        bool remains = ttl_wanted(key) == NEVER;
        int size = size_of(fronts, key);

        if (key % HISTORIES == MISSING ? (size > 0) != remains : size != (remains ? row->size : 0))
            fail_msg("%s, history %d: %d entries remain", row->command, key % HISTORIES, size);
    }
    fronts_free(fronts);
}

static void single_commands(void **state)
{
    (void)state;
    rows_check(true, false);
}

static void commands_at_the_leader(void **state)
{
    (void)state;
    rows_check(true, true);
}

static void commands_under_locks(void **state)
{
    (void)state;
    rows_check(false, false);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(single_commands),
        cmocka_unit_test(commands_at_the_leader),
        cmocka_unit_test(commands_under_locks),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
