// SPDX-License-Identifier: Apache-2.0
// DUMP and RESTORE on a real node in virtual time.
#include "base/rng.h"
#include "node/data/hash.h"
#include "node/resp/payload.h"
#include "tests/lib/fronts.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define BYTES(text) slice_of(text, sizeof(text) - 1)

static struct fronts *fronts;
static struct buffer payload;

// The word P stands for the payload.
static struct slice run(const char *words)
{
    struct buffer request = {0}, args = {0};
    struct slice reply;
    size_t count = 0;

    for (; *words; words += *words == ' ', count++) {
        struct slice word = slice_of(words, strcspn(words, " "));

        resp_text((struct resp_out){.to = &args},
                  slice_is(word, "P") ? buffer_slice(&payload) : word);
        words += word.size;
    }
    buffer_add_format(&request, "resp *%zu\r\n", count);
    buffer_add_slice(&request, buffer_slice(&args));
    reply = fronts_run(fronts, buffer_slice(&request));
    buffer_done(&request);
    buffer_done(&args);
    return reply;
}

static void expect(const char *words, const char *part)
{
    struct slice reply = run(words);

    if (!memmem(reply.data, reply.size, part, strlen(part)))
        fail_msg("%s: no '%s' in %.*s", words, part, (int)reply.size, (const char *)reply.data);
}

static void dump(const char *words)
{
    struct slice reply = run(words);
    const uint8_t *start = (const uint8_t *)memchr(reply.data, '\n', reply.size) + 1;

    assert_true(reply.data[0] == '$' && reply.data[1] != '-');
    payload.size = 0;
    buffer_add(&payload, start, reply.size - (size_t)(start - reply.data) - 2);
}

static void forge(struct slice body)
{
    payload.size = 0;
    buffer_add_slice(&payload, body);
    buffer_add_u64(&payload, hash_64(body));
}

static void each_type_replaces_the_previous_one(void **state)
{
    static const char *const rows[][3] = {
        {"set a text", "get b", "text"},
        {"hset a f 1 g 2", "hmget b f g", "1\r\n$1\r\n2"},
        {"hincrby a g 7", "hgetall b", "*2\r\n$1\r\ng\r\n$1\r\n7"},
        {"sadd a x y", "smismember b x y", ":1\r\n:1"},
        {"zadd a inf x 1.5 y", "zrange b 0 -1 withscores",
         "y\r\n$3\r\n1.5\r\n$1\r\nx\r\n$3\r\ninf"},
        {"incrby a -4", "incr b", ":-3"}};
    enum { ROWS = sizeof rows / sizeof *rows };

    (void)state;
    for (size_t i = 0; i < (size_t)2 * ROWS; i++) {
        fronts_use_programs(fronts, i >= ROWS);
        run("del a");
        expect("dump a", "$-1");
        run(rows[i % ROWS][0]);
        run("expire a 500");
        dump("dump a");
        expect("restore a 0 P", "-BUSYKEY");
        expect("restore b 0 P replace idletime 5", "+OK");
        expect(rows[i % ROWS][1], rows[i % ROWS][2]);
        expect("ttl b", ":-1");
        expect("restore b 4000000000000 P absttl replace", "+OK");
        expect("pexpiretime b", ":4000000000000");
        expect("restore b 1 P absttl replace", "+OK");
        expect("exists b", ":0");
        expect("restore b 90000 P", "+OK");
        expect("ttl b", ":90");
    }
}

static void version_1_stays_readable(void **state)
{
    (void)state;
    payload.size = 0;
    buffer_add_slice(&payload, BYTES("quorate\1h\1f\1v\xe0\x0b\x31\xd0\x12\xbf\x78\xfc"));
    expect("restore b 0 P replace", "+OK");
    expect("hget b f", "v");
}

static void bad_input_changes_nothing(void **state)
{
    const struct {
        struct slice body;
        const char *why;
    } rows[] = {{BYTES("\0\1v\n\0"), "quorate load --from-redis"},
                {BYTES("quorate\2s\1m\0"), "later release"},
                {BYTES("quorate\0s\1m\0"), "no valid version"},
                {BYTES("quorate\1s"), "malformed"},
                {BYTES("quorate\1e\0\1v"), "malformed"},
                {BYTES("quorate\1\0\1f\1v"), "malformed"},
                {BYTES("quorate\1z\1m\3nan"), "malformed"},
                {BYTES("quorate\1s\1m\0\1n\0\1m\0"), "repeats"}};

    (void)state;
    run("set b old");
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        forge(rows[i].body);
        expect("restore b 0 P replace", rows[i].why);
    }
    forge(BYTES("quorate\1s\1m\0"));
    expect("restore b -1 P replace", "Invalid TTL");
    expect("restore b 9223372036854775807 P replace", "invalid expire time");
    expect("restore b 0 P replace freq", "syntax error");
    expect("restore b 0 P replace idletime -1", "Invalid IDLETIME");
    expect("restore b 0 P replace freq -1", "Invalid FREQ");
    expect("restore b 0 P replace freq 256", "Invalid FREQ");
    payload.data[10] ^= 1;
    expect("restore b 0 P replace", "corrupt");
    expect("get b", "old");
}

static void dump_refuses_what_restore_could_not_take(void **state)
{
    struct sessions *all = fronts_session(fronts)->all;
    size_t value_max = all->value_max;

    (void)state;
    run("hset large f 0123456789 g 0123456789");
    dump("dump large");
    all->value_max = payload.size;
    dump("dump large");
    all->value_max -= 1;
    expect("dump large", "-ERR TOO_LARGE");
    all->value_max = value_max;
}

// The checksum is always valid, so that the mutations reach the parser.
static void mutated_payloads_are_refused_or_readable(void **state)
{
    uint32_t accepted = 0;
    struct rng rng;

    (void)state;
    rng_init(&rng, 1);
    for (int round = 0; round < 2000; round++) {
        uint8_t body[] = "quorate\1z\1a\0011\1b\0012\0\0013\2cd\0041e10";

        body[8] = (uint8_t) "zzhhs"[rng_below(&rng, 6)];
        for (uint64_t i = rng_below(&rng, 3); i > 0; i--)
            body[8 + rng_below(&rng, sizeof body - 8)] = (uint8_t)rng_below(&rng, i % 2 ? 5 : 256);
        forge(slice_of(body, rng_below(&rng, sizeof body)));
        if (slice_is(run("restore b 0 P replace"), "+OK\r\n")) {
            accepted += 1;
            dump("dump b");
            expect("restore c 0 P replace", "+OK");
        }
    }
    assert_in_range(accepted, 50, 1000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_type_replaces_the_previous_one),
        cmocka_unit_test(version_1_stays_readable),
        cmocka_unit_test(bad_input_changes_nothing),
        cmocka_unit_test(dump_refuses_what_restore_could_not_take),
        cmocka_unit_test(mutated_payloads_are_refused_or_readable),
    };
    int failures;

    fronts = fronts_new();
    failures = cmocka_run_group_tests(tests, NULL, NULL);
    fronts_free(fronts);
    buffer_done(&payload);
    return failures;
}
