// SPDX-License-Identifier: Apache-2.0
// One client of the Redis protocol: the order of its answers whatever the order of the store's,
// which commands wait for which, transactions, what is no command, and groups of many pages.
#include "tests/lib/typed_store.h"

#include "base/err.h"
#include "node/data/hash.h"
#include "node/data/written_key.h"
#include "node/resp/session_writes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static int begin(void **state)
{
    struct typed_store *store = malloc(sizeof *store);

    typed_store_init(store);
    *state = store;
    return 0;
}

static int end(void **state)
{
    typed_store_done(*state);
    free(*state);
    return 0;
}

static void expect(struct typed_store *store, const char *bytes, const char *answer)
{
    assert_string_equal(typed_store_say(store, bytes), answer);
}

// ---- order --------------------------------------------------------------------------------------

static void test_order_of_answers(void **state)
{
    struct typed_store *store = *state;

    expect(store, "MSET a 1 b 2\r\n", "+OK\r\n");
    store->holds = true;
    expect(store, "GET a\r\nPING\r\nGET b\r\nGET c\r\n", "");
    assert_int_equal(store->held_count, 3);
    typed_store_release(store, 2);
    typed_store_release(store, 1);
    assert_string_equal(typed_store_heard(store), "");
    typed_store_release(store, 0);
    assert_string_equal(typed_store_heard(store), "$1\r\n1\r\n+PONG\r\n$1\r\n2\r\n$-1\r\n");
}

// The store answers at once, so only the command itself can let other clients in.
static void test_long_command_yields(void **state)
{
    struct typed_store *store = *state;
    struct buffer command = {0};

    buffer_add_format(&command, "MGET");
    for (int i = 0; i < 3000; i++)
        buffer_add_format(&command, " k");
    buffer_add_format(&command, "\r\n");
    assert_int_equal(session_take(&store->session, buffer_slice(&command)), command.size);
    buffer_done(&command);
    assert_in_range(store->asked, 1, 1500);
    assert_true(store->session.is_due);
    assert_int_equal(strlen(typed_store_say(store, "")),
                     strlen("*3000\r\n") + 3000 * strlen("$-1\r\n"));
}

// Each letter is a key.
static bool keys_are(struct slice keys, const char *letters)
{
    const struct written_key *key = (const void *)keys.data;
    bool are_equal = keys.size == strlen(letters) * sizeof *key;

    for (size_t i = 0; are_equal && letters[i]; i++)
        are_equal = key[i].item == hash_64(slice_of(&letters[i], 1));
    return are_equal;
}

static bool may_write_unless_xy(void *client, struct slice keys)
{
    (void)client;
    return !keys_are(keys, "xy");
}

static void test_written_keys_are_exact(void **state)
{
    static const char block[] = "MULTI\r\nSET x 1\r\nGET d\r\nDEL y\r\nEXEC\r\n";
    static struct session_calls calls;
    struct typed_store *store = *state;
    struct buffer keys = {0};

    calls = *store->all.calls;
    calls.may_write = may_write_unless_xy;
    store->all.calls = &calls;
    store->holds = store->session.checks_writes = true;
    expect(store, "SET a 1\r\nMSET b 1 c 1\r\nGET d\r\n", "");
    assert_int_equal(session_take(&store->session, slice_of_text("DEL x y\r\n")), 0);
    assert_int_equal(session_take(&store->session, slice_of_text(block)),
                     strlen(block) - strlen("EXEC\r\n"));
    session_running_writes(&store->session, &keys);
    assert_true(keys_are(buffer_slice(&keys), "abc"));
    store->session.checks_writes = false;
    expect(store, "EXEC\r\n", "");
    keys.size = 0;
    session_running_writes(&store->session, &keys);
    assert_true(keys_are(buffer_slice(&keys), "xyabc"));
    buffer_done(&keys);
    while (store->held_count)
        typed_store_release(store, 0);
}

static bool may_write_unless_last_is_whole(void *client, struct slice keys)
{
    const struct written_key *end = (const void *)(keys.data + keys.size);

    (void)client;
    return end[-1].member || end[-1].adds;
}

// As an increment of the whole key, HINCRBY would not conflict with a write of its field.
static void test_large_block_writes_whole_keys(void **state)
{
    static struct session_calls calls;
    struct typed_store *store = *state;
    struct buffer block = {0};

    calls = *store->all.calls;
    calls.may_write = may_write_unless_last_is_whole;
    store->all.calls = &calls;
    store->session.checks_writes = true;
    buffer_add_format(&block, "MULTI");
    for (int i = 0; i < 1 << 16; i++)
        buffer_add_format(&block, i % 4096 ? " k" : "\r\nDEL k");
    buffer_add_format(&block, "\r\nHINCRBY h f 1\r\nEXEC\r\n");
    assert_int_equal(session_take(&store->session, buffer_slice(&block)),
                     block.size - strlen("EXEC\r\n"));
    buffer_done(&block);
}

static void test_client_that_gave_up_only_reads(void **state)
{
    static const char *const writes[] = {"SET a 1\r\n", "EVAL return 0\r\n",
                                         "MULTI\r\nGET a\r\nSET a 1\r\nEXEC\r\n"};
    struct typed_store *store = *state;

    store->session.checks_writes = store->session.has_given_up = true;
    for (size_t i = 0; i < sizeof writes / sizeof *writes; i++) {
        const char *reply = typed_store_say(store, writes[i]);

        assert_true(strstr(reply, "-TRYAGAIN") && strstr(reply, "nothing was written"));
    }
    assert_int_equal(store->asked, 0);
    expect(store, "MULTI\r\nGET a\r\nEXEC\r\n", "+OK\r\n+QUEUED\r\n*1\r\n$-1\r\n");
}

static void test_same_key_waits(void **state)
{
    struct typed_store *store = *state;
    static const char bytes[] = "SET a 1\r\nGET b\r\nGET a\r\n";
    size_t size;

    store->holds = true;
    size = session_take(&store->session, slice_of_text(bytes));
    assert_int_equal(size, 16); // not the last one
    assert_false(session_may_take(&store->session));
    typed_store_release(store, 1); // b: no help
    typed_store_release(store, 0);
    assert_true(session_may_take(&store->session));
    expect(store, bytes + size, "+OK\r\n$-1\r\n");
    typed_store_release(store, 0);
    assert_string_equal(typed_store_heard(store), "$1\r\n1\r\n");
}

static void test_reads_go_together(void **state)
{
    struct typed_store *store = *state;

    store->holds = true;
    typed_store_say(store, "GET a\r\nGET a\r\nMGET a b\r\n");
    assert_int_equal(store->held_count, 4);
    while (store->held_count)
        typed_store_release(store, store->held_count - 1);
    assert_string_equal(typed_store_heard(store), "$-1\r\n$-1\r\n*2\r\n$-1\r\n$-1\r\n");
}

// Each command is looked at once before its turn, also where one waits for the other.
static void test_keys_of_later_commands_are_expected(void **state)
{
    static const char bytes[] =
        "SET a 1\r\nSET a 2\r\nPING\r\n*2\r\n$3\r\nGET\r\n$1\r\nb\r\nGET \"\"\r\nGET c";
    struct typed_store *store = *state;
    size_t size;

    expect(store, "GET alone\r\n", "$-1\r\n");
    assert_int_equal(store->expected.size, 0);
    store->holds = true;
    size = session_take(&store->session, slice_of_text(bytes));
    store->holds = false;
    typed_store_release(store, 0);
    expect(store, bytes + size, "+OK\r\n+OK\r\n+PONG\r\n$-1\r\n$-1\r\n");
    buffer_add_u8(&store->expected, 0);
    assert_string_equal(store->expected.data, "$redis.0/a $redis.0/b | ");
}

static void test_writes_of_different_keys_never_wait(void **state)
{
    struct typed_store *store = *state;

    store->holds = true;
    store->all.commands_max = 100;
    for (int i = 0; i < 60; i++) {
        char command[] = "SET k.. 1\r\n";

        command[5] = (char)('0' + i / 10);
        command[6] = (char)('0' + i % 10);
        typed_store_say(store, command);
    }
    assert_int_equal(store->held_count, 60);
    assert_int_equal(session_take(&store->session, slice_of_text("MGET k07 other\r\n")), 0);
}

static void test_bound_of_commands(void **state)
{
    struct typed_store *store = *state;
    char bytes[40 * 9 + 1] = "";

    for (int i = 0; i < 40; i++)
        strcat(bytes, "GET key\r\n");
    store->holds = true;
    assert_int_equal(session_take(&store->session, slice_of_text(bytes)), 16 * 9);
    assert_int_equal(store->held_count, 16);
    while (store->held_count)
        typed_store_release(store, 0);
}

// ---- transactions -------------------------------------------------------------------------------

static void test_one_after_another(void **state)
{
    struct typed_store *store = *state;

    store->holds = true;
    expect(store, "MULTI\r\nSET a 1\r\nSET b 2\r\nEXEC\r\n", "+OK\r\n+QUEUED\r\n+QUEUED\r\n");
    assert_int_equal(store->held_count, 1); // b waits though it is another key
    assert_false(session_is_idle(&store->session));
    typed_store_release(store, 0);
    assert_string_equal(typed_store_heard(store), "");
    assert_int_equal(store->held_count, 1);
    typed_store_release(store, 0);
    assert_string_equal(typed_store_heard(store), "*2\r\n+OK\r\n+OK\r\n");
    assert_true(session_is_idle(&store->session));
    assert_true(session_may_take(&store->session));
}

// ---- bytes --------------------------------------------------------------------------------------

static void test_pieces(void **state)
{
    struct typed_store *store = *state;
    static const char bytes[] = "*3\r\n$3\r\nSET\r\n$1\r\na\r\n$4\r\n\r\n\r\n\r\n"
                                "*2\r\n$3\r\nGET\r\n$1\r\na\r\n";
    size_t taken = 0;

    for (size_t end = 1; end < sizeof bytes; end++)
        taken += session_take(&store->session, slice_of(bytes + taken, end - taken));
    assert_int_equal(taken, sizeof bytes - 1);
    assert_string_equal(typed_store_heard(store), "+OK\r\n$4\r\n\r\n\r\n\r\n");
}

// As redis-server 7.0.15 answers, and then it closes.
static void test_no_commands(void **state)
{
    static const struct {
        const char *bytes;
        const char *answer;
    } rows[] = {
        {"*2\r\n$3\r\nGET\r\n$4611686018427387904\r\n",
         "invalid bulk length: an argument is larger than value-max"},
        {"*2\r\n$3\r\nGET\r\n$-1\r\n", "invalid bulk length"},
        {"*2\r\n$3\r\nGET\r\n$x\r\n", "invalid bulk length"},
        {"*1\r\n*1\r\n$4\r\nPING\r\n", "expected '$', got '*'"},
        {"*4611686018427387904\r\n", "invalid multibulk length"},
        {"*x\r\n", "invalid multibulk length"},
        {"GET \"a\r\n", "unbalanced quotes in request"},
        {"GET \"a\"b\r\n", "unbalanced quotes in request"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct typed_store store;
        char answer[128];

        typed_store_init(&store);
        snprintf(answer, sizeof answer, "+PONG\r\n-ERR Protocol error: %s\r\n", rows[i].answer);
        expect(&store, "PING\r\n", "+PONG\r\n");
        expect(&store, rows[i].bytes, answer + 7);
        assert_true(store.session.is_over);
        expect(&store, "PING\r\n", "");
        typed_store_done(&store);
    }
}

static void test_nothing(void **state)
{
    expect(*state, "\r\n*0\r\n*-1\r\n  \r\nPING\n", "+PONG\r\n");
}

static void test_resp3(void **state)
{
    struct typed_store *store = *state;

    assert_memory_equal(typed_store_say(store, "HELLO 3\r\n"), "%7\r\n$6\r\nserver\r\n", 16);
    expect(store, "GET a\r\n", "_\r\n");
    expect(store, "HSET h f 1\r\nHGETALL h\r\n", ":1\r\n%1\r\n$1\r\nf\r\n$1\r\n1\r\n");
    expect(store, "SADD s a\r\nSMEMBERS s\r\n", ":1\r\n~1\r\n$1\r\na\r\n");
    expect(store, "CONFIG GET save\r\n", "%1\r\n$4\r\nsave\r\n$0\r\n\r\n");
    expect(store, "RESET\r\nGET a\r\n", "+RESET\r\n$-1\r\n");
}

// ---- what the store says ------------------------------------------------------------------------

static void test_failures(void **state)
{
    static const struct {
        int err;
        const char *answer;
    } rows[] = {
        {ERR_UNAVAILABLE, "-CLUSTERDOWN the test says so\r\n"},
        {ERR_OVERLOADED, "-TRYAGAIN the test says so\r\n"},
        {ERR_TIMEOUT, "-ERR TIMEOUT the test says so\r\n"},
        {ERR_DISK_FULL, "-OOM the test says so\r\n"},
        {ERR_INVALID, "-ERR the test says so\r\n"},
    };
    static const char *const commands[] = {
        "GET a\r\n",      "SET a 1\r\n",    "MGET a b\r\n", "HGETALL a\r\n",  "DEL a\r\n",
        "EXPIRE a 9\r\n", "SINTER a b\r\n", "KEYS *\r\n",   "GETSET a 1\r\n", "SETNX a 1\r\n"};
    struct typed_store *store = *state;

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        store->fails = rows[i].err;
        for (size_t k = 0; k < sizeof commands / sizeof commands[0]; k++)
            expect(store, commands[k], rows[i].answer);
    }
}

static void test_long_answers(void **state)
{
    static char text[100000], bytes[100100];
    struct typed_store *store = *state;

    memset(text, 'x', sizeof text - 1);
    snprintf(bytes, sizeof bytes, "*3\r\n$3\r\nSET\r\n$1\r\na\r\n$%zu\r\n%s\r\n", sizeof text - 1,
             text);
    expect(store, bytes, "+OK\r\n");
    expect(store, "STRLEN a\r\nSET b short\r\n", ":99999\r\n+OK\r\n");
    store->is_full = true;
    assert_memory_equal(typed_store_say(store, "GET a\r\n"), "-TRYAGAIN", 9);
    assert_memory_equal(typed_store_say(store, "MGET a b\r\n"), "-TRYAGAIN", 9);
    expect(store, "GET b\r\n", "$5\r\nshort\r\n");
}

static void test_last_of_equal_keys(void **state)
{
    struct typed_store *store = *state;

    expect(store, "MSET a 1 b 2 a 3 a 4\r\nMGET a b\r\n", "+OK\r\n*2\r\n$1\r\n4\r\n$1\r\n2\r\n");
    assert_int_equal(store->asked, 8); // with two locks and their releases
}

// A round without requests, behind a reply.
static void test_nothing_to_delete(void **state)
{
    struct typed_store *store = *state;

    store->holds = true;
    expect(store, "DEL a b\r\n", "");
    while (store->held_count)
        typed_store_release(store, 0);
    assert_string_equal(typed_store_heard(store), ":0\r\n");
}

// ---- many ---------------------------------------------------------------------------------------

static void fill(struct typed_store *store, const char *format, int count)
{
    char bytes[64];

    for (int i = 0; i < count; i++) {
        snprintf(bytes, sizeof bytes, format, i);
        typed_store_say(store, bytes);
    }
}

static void test_long_groups(void **state)
{
    struct typed_store *store = *state;

    fill(store, "SADD s member:%d\r\n", 300);
    expect(store, "SCARD s\r\n", ":300\r\n");
    expect(store, "DBSIZE\r\n", ":1\r\n");
    expect(store, "EXPIRE s 50\r\nTTL s\r\n", ":1\r\n:50\r\n");
    expect(store, "SET s text\r\nGET s\r\n", "+OK\r\n$4\r\ntext\r\n");
    assert_int_equal(store->count, 1);
}

static int scan_all(struct typed_store *store, const char *options)
{
    char cursor[32] = "0", bytes[128];
    int keys = 0;

    do {
        const char *answer;

        snprintf(bytes, sizeof bytes, "SCAN %s %s\r\n", cursor, options);
        answer = typed_store_say(store, bytes);
        assert_int_equal(sscanf(answer, "*2\r\n$%*d\r\n%31[0-9]", cursor), 1);
        for (; (answer = strstr(answer, "key:")); answer++)
            keys++;
    } while (strcmp(cursor, "0") != 0);
    return keys;
}

// The owners count; they are asked again while they do, and where they do not agree all is read.
static void test_how_many(void **state)
{
    struct typed_store *store = *state;
    uint32_t asked;

    fill(store, "SADD s member:%d\r\n", 300);
    asked = store->asked;
    expect(store, "SCARD s\r\n", ":300\r\n");
    assert_int_equal(store->asked, asked + 1);
    store->counts_on = 10;
    expect(store, "SCARD s\r\n", ":300\r\n");
    assert_int_equal(store->counts_on, 0);
    assert_int_equal(store->asked, asked + 12);
    store->disagrees = true;
    expect(store, "SCARD s\r\n", ":300\r\n");
    expect(store, "HLEN s\r\n",
           "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n");
    expect(store, "HLEN none\r\n", ":0\r\n");
}

static void test_scan(void **state)
{
    struct typed_store *store = *state;

    fill(store, "SET key:%d 1\r\n", 100);
    fill(store, "SADD big member:%d\r\n", 100);
    assert_int_equal(scan_all(store, ""), 100);
    assert_int_equal(scan_all(store, "COUNT 1"), 100);
    assert_int_equal(scan_all(store, "COUNT 1000"), 100);
    assert_int_equal(scan_all(store, "MATCH key:*7"), 10);
    assert_int_equal(scan_all(store, "TYPE set"), 0);
    expect(store, "DBSIZE\r\n", ":101\r\n");
    expect(store, "SELECT 1\r\nSET other 1\r\nFLUSHDB\r\nDBSIZE\r\n",
           "+OK\r\n+OK\r\n+OK\r\n:0\r\n");
    expect(store, "SELECT 0\r\nDBSIZE\r\nFLUSHALL\r\nDBSIZE\r\n", "+OK\r\n:101\r\n+OK\r\n:0\r\n");
    assert_int_equal(store->count, 0);
}

// Every member that stays is returned once, while others come and go between the pages.
static int members_scan(struct typed_store *store, const char *command, int count, int members)
{
    char cursor[32] = "0", bytes[128];
    int seen[300] = {0}, pages = 0;

    do {
        const char *answer;
        int page = 0;

        snprintf(bytes, sizeof bytes, "%s %s COUNT %d\r\n", command, cursor, count);
        answer = typed_store_say(store, bytes);
        assert_int_equal(sscanf(answer, "*2\r\n$%*d\r\n%31[0-9]", cursor), 1);
        assert_true(strtoull(cursor, NULL, 10) < UINT64_C(1) << 53);
        for (; (answer = strstr(answer, "member:")); answer++, page++)
            seen[strtol(answer + strlen("member:"), NULL, 10)]++;
        assert_true(page <= count || page == members);
        snprintf(bytes, sizeof bytes, "SREM s other%d\r\nSADD s other%d\r\n", pages, pages + 1);
        typed_store_say(store, bytes);
        pages++;
    } while (strcmp(cursor, "0") != 0);
    for (int i = 0; i < members; i++)
        assert_int_equal(seen[i], 1);
    return pages;
}

static void test_scan_of_a_key(void **state)
{
    struct typed_store *store = *state;

    fill(store, "SADD s member:%d\r\n", 300);
    fill(store, "HSET h member:%d 1\r\n", 128);
    assert_int_equal(members_scan(store, "HSCAN h", 10, 128), 1);
    expect(store, "HSET h member:128 1\r\n", ":1\r\n");
    assert_int_equal(members_scan(store, "HSCAN h", 10, 129), 13);
    assert_in_range(members_scan(store, "SSCAN s", 1, 300), 300, 320);
    assert_in_range(members_scan(store, "SSCAN s", 50, 300), 6, 7);
    assert_int_equal(members_scan(store, "SSCAN s", 5000, 300), 1);
}

static void test_slots(void **state)
{
    static const char wanted[] =
        "*4\r\n*3\r\n:0\r\n:4095\r\n*4\r\n$9\r\n127.0.0.1\r\n:6379\r\n$40\r\n";
    struct typed_store *store = *state;
    const char *answer = typed_store_say(store, "CLUSTER SLOTS\r\n");

    assert_memory_equal(answer, wanted, sizeof wanted - 1);
    expect(store, "CLUSTER KEYSLOT a{user}b\r\n", ":5474\r\n");
    answer = typed_store_say(store, "CLUSTER NODES\r\n");
    assert_non_null(strstr(answer, " 127.0.0.1:6379@0 myself,master - 0 0 1 connected 0-16383\n"));
}

// ---- users --------------------------------------------------------------------------------------

#define WRONG  "-WRONGPASS invalid username-password pair or user is disabled.\r\n"
#define NOBODY "-NOAUTH Authentication required.\r\n"

static void test_users_only(void **state)
{
    struct typed_store *store = *state;

    store->asks_who = true;
    expect(store, "GET a\r\nPING\r\nMULTI\r\n", NOBODY NOBODY NOBODY);
    expect(store, "AUTH secret\r\nAUTH ada wrong\r\nPING\r\n", WRONG WRONG NOBODY);
    assert_memory_equal(typed_store_say(store, "HELLO 3\r\n"), "-NOAUTH HELLO must", 18);
    expect(store, "HELLO 3 AUTH ada wrong\r\nAUTH ada secret\r\nGET a\r\n", WRONG "+OK\r\n$-1\r\n");
    expect(store, "AUTH ada wrong\r\nPING\r\n", WRONG "+PONG\r\n"); // he stays ada
    store->fails = ERR_DENIED;
    expect(store, "GET a\r\n", "-NOPERM the test says so\r\n");
    store->fails = 0;
    expect(store, "RESET\r\nPING\r\n", "+RESET\r\n" NOBODY);
    assert_memory_equal(typed_store_say(store, "HELLO 3 AUTH ada secret SETNAME x\r\n"), "%7\r\n",
                        4);
    expect(store, "GET a\r\nCLIENT GETNAME\r\n", "_\r\n$1\r\nx\r\n");
}

// Refused by what it announces, before the rest arrives.
static void test_large_command_before_login(void **state)
{
    static const char *const large[] = {"*11\r\n", "*2\r\n$4\r\nAUTH\r\n$16385\r\n"};

    for (size_t i = 0; i < sizeof large / sizeof *large; i++) {
        struct typed_store *store = *state;

        store->asks_who = true;
        expect(store, large[i], "-NOAUTH Authentication required for a command of this size.\r\n");
        assert_true(store->session.is_over);
        end(state);
        begin(state);
    }
}

static void test_large_command_waits_for_login(void **state)
{
    static const char bytes[] = "AUTH ada secret\r\n*11\r\n";
    struct typed_store *store = *state;
    size_t size;

    store->asks_who = store->holds = true;
    size = session_take(&store->session, slice_of_text(bytes));
    assert_false(session_may_take(&store->session));
    typed_store_release(store, 0);
    expect(store, bytes + size, "+OK\r\n");
    assert_false(store->session.is_over);
}

// A user who is removed while his request is under way.
static void test_user_is_gone(void **state)
{
    struct typed_store *store = *state;

    store->asks_who = store->is_ada = store->holds = true;
    expect(store, "GET a\r\n", "");
    store->is_ada = false;
    store->fails = ERR_DENIED;
    typed_store_release(store, 0);
    assert_string_equal(typed_store_heard(store), NOBODY);
}

// What went before a login is done by who the client was; what follows waits, whatever it is.
static void test_login_is_apart(void **state)
{
    static const char bytes[] = "GET a\r\nAUTH ada secret\r\nPING\r\nGET b\r\n";
    struct typed_store *store = *state;
    size_t size;

    store->asks_who = store->is_ada = store->holds = true;
    size = session_take(&store->session, slice_of_text(bytes));
    assert_int_equal(size, 7);
    store->is_ada = false;
    typed_store_release(store, 0);
    size += session_take(&store->session, slice_of_text(bytes + size));
    assert_int_equal(size, 24);
    assert_false(session_may_take(&store->session));
    typed_store_release(store, 0);
    assert_true(session_may_take(&store->session));
    expect(store, bytes + size, "$-1\r\n+OK\r\n+PONG\r\n");
    typed_store_release(store, 0);
    assert_string_equal(typed_store_heard(store), "$-1\r\n");
}

// Programs get their passwords before anybody is asked for one.
static void test_everybody_is_served(void **state)
{
    struct typed_store *store = *state;

    expect(store, "AUTH ada secret\r\nAUTH ada wrong\r\n", "+OK\r\n" WRONG);
    assert_memory_equal(typed_store_say(store, "AUTH eve x\r\n"), "-ERR AUTH <password> called",
                        27);
    assert_memory_equal(typed_store_say(store, "HELLO 3 AUTH eve x\r\n"), "%7\r\n", 4);
    store->asks_who = true;
    expect(store, "PING\r\n", "+PONG\r\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_order_of_answers, begin, end),
        cmocka_unit_test_setup_teardown(test_written_keys_are_exact, begin, end),
        cmocka_unit_test_setup_teardown(test_large_block_writes_whole_keys, begin, end),
        cmocka_unit_test_setup_teardown(test_client_that_gave_up_only_reads, begin, end),
        cmocka_unit_test_setup_teardown(test_same_key_waits, begin, end),
        cmocka_unit_test_setup_teardown(test_long_command_yields, begin, end),
        cmocka_unit_test_setup_teardown(test_reads_go_together, begin, end),
        cmocka_unit_test_setup_teardown(test_keys_of_later_commands_are_expected, begin, end),
        cmocka_unit_test_setup_teardown(test_writes_of_different_keys_never_wait, begin, end),
        cmocka_unit_test_setup_teardown(test_bound_of_commands, begin, end),
        cmocka_unit_test_setup_teardown(test_one_after_another, begin, end),
        cmocka_unit_test_setup_teardown(test_pieces, begin, end),
        cmocka_unit_test(test_no_commands),
        cmocka_unit_test_setup_teardown(test_nothing, begin, end),
        cmocka_unit_test_setup_teardown(test_resp3, begin, end),
        cmocka_unit_test_setup_teardown(test_failures, begin, end),
        cmocka_unit_test_setup_teardown(test_long_answers, begin, end),
        cmocka_unit_test_setup_teardown(test_last_of_equal_keys, begin, end),
        cmocka_unit_test_setup_teardown(test_nothing_to_delete, begin, end),
        cmocka_unit_test_setup_teardown(test_long_groups, begin, end),
        cmocka_unit_test_setup_teardown(test_how_many, begin, end),
        cmocka_unit_test_setup_teardown(test_scan, begin, end),
        cmocka_unit_test_setup_teardown(test_scan_of_a_key, begin, end),
        cmocka_unit_test_setup_teardown(test_slots, begin, end),
        cmocka_unit_test_setup_teardown(test_users_only, begin, end),
        cmocka_unit_test_setup_teardown(test_large_command_before_login, begin, end),
        cmocka_unit_test_setup_teardown(test_large_command_waits_for_login, begin, end),
        cmocka_unit_test_setup_teardown(test_user_is_gone, begin, end),
        cmocka_unit_test_setup_teardown(test_login_is_apart, begin, end),
        cmocka_unit_test_setup_teardown(test_everybody_is_served, begin, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
