// SPDX-License-Identifier: Apache-2.0
// Redis commands with several steps, when the n-th request fails, for n = 1, 2, ... until one runs
// through: an error that permits a retry means that nothing changed, and a retry loses nothing.
#include "base/err.h"
#include "tests/lib/typed_store.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define SETUP "SADD a 1 2 3 4 5 6 7\r\nSADD b 7 8 9\r\nHSET h f 1 g 2\r\nSET s x\r\n"
#define LOOK  "SUNION a\r\nSUNION b\r\nHMGET h f g\r\nMGET s t\r\nTTL a\r\nDBSIZE\r\n"

static const char *const commands[] = {
    "RENAME a b\r\n",       "RENAME a s\r\n",      "RENAME s h\r\n", "DEL a s h\r\n",
    "MSET a 1 t 2 h 3\r\n", "SET a 1\r\n",         "EXPIRE a 9\r\n", "SADD a 8 9 10\r\n",
    "SREM a 1 2 3\r\n",     "SET h 1 KEEPTTL\r\n", "FLUSHDB\r\n"};

struct text {
    char bytes[1024];
};

static struct text say(struct typed_store *store, const char *bytes)
{
    struct text text;

    snprintf(text.bytes, sizeof text.bytes, "%s", typed_store_say(store, bytes));
    return text;
}

static void begin(struct typed_store *store)
{
    typed_store_init(store);
    typed_store_say(store, SETUP);
}

// Runs a command whose n-th request fails. Returns false if it made fewer requests.
static bool run(struct typed_store *store, const char *command, uint32_t n, int err)
{
    uint32_t count = 0;

    store->holds = true;
    store->oversized = strstr(command, "KEEPTTL") != NULL;
    session_take(&store->session, slice_of_text(command));
    while (!session_is_idle(&store->session)) {
        if (store->session.is_due) {
            session_work(&store->session);
        } else if (store->held_count) {
            store->fails = ++count == n ? err : 0;
            typed_store_release(store, 0);
            store->fails = 0;
        } else {
            assert_true(store->session.is_paused);
            session_resume(&store->session);
        }
    }
    store->holds = false;
    return count >= n;
}

static struct text result_of(const char *command)
{
    struct typed_store store;
    struct text result;

    begin(&store);
    typed_store_say(&store, command);
    result = say(&store, LOOK);
    typed_store_done(&store);
    return result;
}

// Returns how often the command ended half done.
static int fail_each_step(const char *command, int err, const char *retryable)
{
    const struct text before = result_of(""), after = result_of(command);
    int incomplete = 0;
    bool failed = true;

    for (uint32_t n = 1; failed; n++) {
        struct typed_store store;
        struct text answer;

        begin(&store);
        failed = run(&store, command, n, err);
        answer = say(&store, "");
        if (strstr(answer.bytes, "-ERR INCOMPLETE") == answer.bytes) {
            incomplete++;
            typed_store_say(&store, command);
        } else if (answer.bytes[0] == '-') {
            assert_memory_equal(answer.bytes, retryable, strlen(retryable));
            assert_string_equal(say(&store, LOOK).bytes, before.bytes);
            typed_store_say(&store, command);
        }
        assert_string_equal(say(&store, LOOK).bytes, after.bytes);
        typed_store_done(&store);
    }
    return incomplete;
}

static void test_unavailable_step(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof commands / sizeof *commands; i++)
        assert_true(fail_each_step(commands[i], ERR_UNAVAILABLE, "-CLUSTERDOWN") > 0);
}

static void test_overloaded_step_is_repeated(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof commands / sizeof *commands; i++)
        assert_int_equal(fail_each_step(commands[i], ERR_OVERLOADED, "-TRYAGAIN"), 0);
}

// The journal of a rename whose last step failed must not make the next one merge.
static void test_stale_journal(void **state)
{
    bool failed = true;

    (void)state;
    for (uint32_t n = 1; failed; n++) {
        struct typed_store store;

        begin(&store);
        failed = run(&store, "RENAME a b\r\n", n, ERR_UNAVAILABLE);
        typed_store_say(&store, "DEL a\r\nSADD a x y\r\n");
        assert_string_equal(say(&store, "RENAME a b\r\nSCARD b\r\n").bytes, "+OK\r\n:2\r\n");
        typed_store_done(&store);
    }
}

// Another client has replaced the target since a rename failed.
static void test_journal_of_a_replaced_target(void **state)
{
    bool failed = true;

    (void)state;
    for (uint32_t n = 1; failed; n++) {
        struct typed_store store;

        begin(&store);
        failed = run(&store, "RENAME a b\r\n", n, ERR_UNAVAILABLE);
        if (strcmp(say(&store, "").bytes, "+OK\r\n") != 0) {
            assert_string_equal(
                say(&store, "SET b x\r\nRENAMENX a b\r\nGET b\r\nRENAME a b\r\n").bytes,
                "+OK\r\n:0\r\n$1\r\nx\r\n+OK\r\n");
        }
        typed_store_done(&store);
    }
}

static void test_client_goes_away(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof commands / sizeof *commands; i++) {
        const struct text after = result_of(commands[i]);
        struct typed_store store;

        begin(&store);
        store.holds = true;
        session_take(&store.session, slice_of_text(commands[i]));
        session_abandon(&store.session);
        run(&store, "", 0, 0);
        assert_int_equal(store.output.size, 0);
        session_done(&store.session);
        session_init(&store.session, &store.all, &store);
        assert_string_equal(say(&store, LOOK).bytes, after.bytes);
        typed_store_done(&store);
    }
}

static void test_checks_come_first(void **state)
{
    static const char *const denied[] = {"MSET t 1 secret 2\r\n", "DEL a secret\r\n",
                                         "RENAME a secret\r\n", "RENAME secret a\r\n"};
    const struct text before = result_of("");
    struct typed_store store;
    char command[2200];

    (void)state;
    begin(&store);
    store.denied = "secret";
    for (size_t i = 0; i < sizeof denied / sizeof *denied; i++)
        assert_string_equal(say(&store, denied[i]).bytes, "-NOPERM the test says so\r\n");
    snprintf(command, sizeof command, "SADD a 10 %02040d\r\n", 1);
    assert_memory_equal(say(&store, command).bytes, "-ERR TOO_LARGE", 14);
    snprintf(command, sizeof command, "RENAME a %02040d\r\n", 1);
    assert_memory_equal(say(&store, command).bytes, "-ERR TOO_LARGE", 14);
    store.all.value_max = 4;
    assert_memory_equal(say(&store, "SET h 1234 KEEPTTL\r\n").bytes, "-ERR TOO_LARGE", 14);
    assert_string_equal(say(&store, LOOK).bytes, before.bytes);
    typed_store_done(&store);
}

// A node that does not serve typed buckets yet answers PRECONDITION, without a context.
static void test_refusal_is_no_failed_condition(void **state)
{
    static const char *const conditional[] = {"SETNX t 1\r\n", "HSETNX h x 1\r\n",
                                              "SET t 1 NX PX 9\r\n", "SET s 1 XX\r\n"};
    struct typed_store store;

    (void)state;
    begin(&store);
    store.fails = ERR_PRECONDITION;
    for (size_t i = 0; i < sizeof conditional / sizeof *conditional; i++)
        assert_string_equal(say(&store, conditional[i]).bytes, "-CLUSTERDOWN the test says so\r\n");
    typed_store_done(&store);
}

// Returns the replies to a SET of k that the leader declines so often, and to GET and TTL.
static struct text declined_set(const char *setup, const char *command, uint32_t declines)
{
    struct typed_store store;
    struct text text;

    typed_store_init(&store);
    typed_store_say(&store, setup);
    store.oversized = declines;
    snprintf(text.bytes, sizeof text.bytes, "%s\r\nGET k\r\nTTL k\r\n", command);
    text = say(&store, text.bytes);
    typed_store_done(&store);
    return text;
}

static void test_set_replaces_a_large_hash(void **state)
{
    static const char hash[] = "HSET k f 1\r\nEXPIRE k 50\r\n";

    (void)state;
    assert_string_equal(declined_set(hash, "SET k v KEEPTTL", 99).bytes,
                        "+OK\r\n$1\r\nv\r\n:50\r\n");
    assert_string_equal(declined_set(hash, "SET k v XX EX 7", 99).bytes,
                        "+OK\r\n$1\r\nv\r\n:7\r\n");
}

// Another client has replaced or deleted the large hash before this one has the key's lock.
static void test_declined_set_returns_to_the_leader(void **state)
{
    (void)state;
    assert_string_equal(declined_set("SET k w\r\n", "SET k v XX EX 7", 2).bytes,
                        "+OK\r\n$1\r\nv\r\n:7\r\n");
    assert_string_equal(declined_set("", "SET k v XX", 1).bytes, "$-1\r\n$-1\r\n:-2\r\n");
    assert_string_equal(declined_set("SET k w\r\n", "SET k v XX", 99).bytes,
                        "-ERR the value is too large for a conditional command: nothing was "
                        "written\r\n$1\r\nw\r\n:-1\r\n");
}

// The first put finds a hash, which another client replaces with a string before the key is locked.
static void test_string_between_put_and_lock(void **state)
{
    static const char *const rows[][2] = {{"SET k v\r\n", "$1\r\nv\r\n:-1\r\n"},
                                          {"SETEX k 9 v\r\n", "$1\r\nv\r\n:9\r\n"},
                                          {"MSET k v s y\r\n", "$1\r\nv\r\n:-1\r\n"}};

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct typed_store store;

        typed_store_init(&store);
        typed_store_say(&store, "SET k other EX 50\r\nSET s x\r\n");
        store.holds = true;
        typed_store_say(&store, rows[i][0]);
        store.fails = ERR_KIND;
        typed_store_release(&store, 0);
        store.fails = 0;
        while (!*typed_store_heard(&store)) {
            typed_store_release(&store, 0);
            assert_int_equal(store.count, 2);
        }
        store.holds = false;
        assert_string_equal(say(&store, "GET k\r\nTTL k\r\n").bytes, rows[i][1]);
        typed_store_done(&store);
    }
}

// The first page has only a deleted string beside a hash. SET replaces the hash before the next.
static void test_string_between_pages(void **state)
{
    struct typed_store store;

    (void)state;
    typed_store_init(&store);
    typed_store_say(&store, "SET k v\r\n");
    store.deleted = slice_of(store.records[0].tree_key, sizeof store.records[0].tree_key);
    assert_string_equal(say(&store, "EXPIRETIME k\r\nEXISTS k k\r\nTYPE k\r\n").bytes,
                        ":-1\r\n:2\r\n+string\r\n");
    typed_store_done(&store);
}

#define SCRIPT(text)                                                                               \
    "EVAL \"local r, a, b, c = redis.call, unpack(KEYS) " text "\" 3 {t}a {t}b {t}c\r\n"
#define TAGGED_SETS "SADD {t}a 1 2 3 4\r\nSADD {t}b 4 5\r\n"
#define SIZES       "SCARD {t}a\r\nSCARD {t}b\r\nSCARD {t}c\r\n"

static const char *const renames[] = {"RENAME {t}a {t}b\r\n", SCRIPT("r('rename', a, b)"),
                                      "WATCH {t}a\r\nMULTI\r\nRENAME {t}a {t}b\r\nEXEC\r\n"};

// Fails each request of each form of RENAME, then runs `next` and compares the sizes of the sets.
static void interrupt_renames(const char *next, const char *sizes)
{
    for (size_t i = 0; i < sizeof renames / sizeof *renames; i++) {
        bool failed = true;

        for (uint32_t n = 1; failed; n++) {
            const char *exec = strstr(renames[i], "EXEC");
            struct typed_store store;
            char before[64];

            begin(&store);
            typed_store_say(&store, TAGGED_SETS);
            snprintf(before, sizeof before, "%.*s", exec ? (int)(exec - renames[i]) : 0,
                     renames[i]);
            typed_store_say(&store, before);
            failed = run(&store, exec ? exec : renames[i], n, ERR_UNAVAILABLE);
            typed_store_say(&store, next);
            assert_string_equal(say(&store, SIZES).bytes, sizes);
            typed_store_done(&store);
        }
    }
}

static void test_any_rename_finishes_any_other(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof renames / sizeof *renames; i++)
        interrupt_renames(renames[i], ":0\r\n:4\r\n:0\r\n");
    interrupt_renames(SCRIPT("r('rename', a, b) r('rename', b, c) r('rename', c, b)"),
                      ":0\r\n:4\r\n:0\r\n");
}

// The script finishes an interrupted RENAME, so the value that it copies is stored under two keys.
static void test_script_copies_a_divided_value(void **state)
{
    static const char script[] = SCRIPT("r('rename', a, b) r('copy', b, c) r('del', b)");
    bool rename_failed = true;

    (void)state;
    for (uint32_t first = 1; rename_failed; first++) {
        bool script_failed = true;

        for (uint32_t second = 1; script_failed; second++) {
            struct typed_store store;

            begin(&store);
            typed_store_say(&store, "SADD {t}a 1 2 3\r\n");
            rename_failed = run(&store, renames[0], first, ERR_UNAVAILABLE);
            script_failed = run(&store, script, second, ERR_UNAVAILABLE);
            typed_store_say(&store, "");
            assert_memory_equal(say(&store, "SUNION {t}a {t}b {t}c\r\n").bytes, "*3\r\n", 4);
            typed_store_done(&store);
        }
    }
}

static void test_script_ignores_a_stale_journal(void **state)
{
    (void)state;
    interrupt_renames(SCRIPT("r('del', a) r('sadd', a, 8, 9) r('rename', a, b)"),
                      ":0\r\n:2\r\n:0\r\n");
    interrupt_renames("DEL {t}a\r\nSADD {t}a 8 9\r\n" SCRIPT("r('rename', a, b)"),
                      ":0\r\n:2\r\n:0\r\n");
}

static void test_getex_leaves_fields_beside_its_string(void **state)
{
    struct typed_store store;
    uint8_t *bucket;

    (void)state;
    typed_store_init(&store);
    typed_store_say(&store, "HSET k f v\r\n");
    bucket = store.records[0].bucket.data;
    bucket[0] ^= 1; // SET misses the field, as in a partition
    typed_store_say(&store, "SET k x\r\n");
    bucket[0] ^= 1;
    assert_string_equal(say(&store, "GETEX k EX 9\r\n").bytes, "$1\r\nx\r\n");
    assert_int_equal(store.count, 2);
    assert_int_not_equal(store.records[0].expires_ms, 0);
    assert_int_equal(store.records[1].expires_ms, 0);
    typed_store_done(&store);
}

// Its client may have timed out and sent the block again.
static void test_waiting_block_ends_with_its_connection(void **state)
{
    struct typed_store store;

    (void)state;
    typed_store_init(&store);
    store.holds_locks = true;
    typed_store_say(&store, "MULTI\r\nSET {t}a 1\r\nSET {t}b 1\r\nEXEC\r\n");
    assert_true(store.held_count == 1 && store.held[0].request.lock.is_set);
    session_abandon(&store.session);
    store.holds_locks = false;
    typed_store_release(&store, 0);
    while (store.session.is_due)
        session_work(&store.session);
    assert_true(session_is_idle(&store.session));
    assert_int_equal(store.count, 0);
    typed_store_done(&store);
}

// By this node's clock the key has 500 seconds left, and by the cluster's time 100.
static void test_wrong_clock(void **state)
{
    struct typed_store store;

    (void)state;
    typed_store_init(&store);
    typed_store_say(&store, "SET k v EX 500\r\n");
    store.all.ahead_ms = -400000;
    assert_string_equal(say(&store, "TTL k\r\nEXPIRE k 200 LT\r\n").bytes, ":100\r\n:0\r\n");
    assert_string_equal(say(&store, "EVAL \"return redis.call('ttl', KEYS[1])\" 1 k\r\n").bytes,
                        ":100\r\n");
    assert_string_equal(say(&store, "TIME\r\n").bytes, "*2\r\n$10\r\n1800000400\r\n$1\r\n0\r\n");
    typed_store_done(&store);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_unavailable_step),
        cmocka_unit_test(test_overloaded_step_is_repeated),
        cmocka_unit_test(test_stale_journal),
        cmocka_unit_test(test_journal_of_a_replaced_target),
        cmocka_unit_test(test_client_goes_away),
        cmocka_unit_test(test_waiting_block_ends_with_its_connection),
        cmocka_unit_test(test_checks_come_first),
        cmocka_unit_test(test_refusal_is_no_failed_condition),
        cmocka_unit_test(test_set_replaces_a_large_hash),
        cmocka_unit_test(test_declined_set_returns_to_the_leader),
        cmocka_unit_test(test_string_between_put_and_lock),
        cmocka_unit_test(test_any_rename_finishes_any_other),
        cmocka_unit_test(test_script_copies_a_divided_value),
        cmocka_unit_test(test_script_ignores_a_stale_journal),
        cmocka_unit_test(test_string_between_pages),
        cmocka_unit_test(test_getex_leaves_fields_beside_its_string),
        cmocka_unit_test(test_wrong_clock),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
