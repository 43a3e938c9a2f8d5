// SPDX-License-Identifier: Apache-2.0
// When the cluster's store sends a question to the state machine, by the question's priority.
#include "base/err.h"
#include "node/dynamo/records.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct records records;
static int refusal; // of every request
static struct slice refusal_text, last_why;
static struct request last;
static unsigned requests, answers, failures;

static bool ask(struct records *from, struct record_question *question,
                const struct request *request)
{
    (void)from;
    requests++;
    last = *request;
    records_reply(question, &(struct reply){.err = refusal, .text = refusal_text});
    return true;
}

static uint64_t wall_ms(struct records *from)
{
    (void)from;
    return 1;
}

static void answered(void *who, const struct dynamo_answer *answer)
{
    (void)who;
    answers++;
    last_why = answer->why;
    failures += answer->err != 0;
}

static void question(enum dynamo_verb verb, enum dynamo_priority priority)
{
    records.store.ask(&records.store, &(struct dynamo_question){.verb = verb,
                                                                .priority = priority,
                                                                .bucket = slice_of_text("$tables"),
                                                                .group = slice_of_text("tables"),
                                                                .then = answered});
    records_work(&records);
}

static void tick(void)
{
    records_tick(&records);
    records_work(&records);
}

static int setup(void **state)
{
    static const struct records_driver driver = {.ask = ask, .wall_ms = wall_ms};

    (void)state;
    records_init(&records, &driver, NULL);
    refusal = 0;
    requests = answers = failures = 0;
    return 0;
}

static void background_work_is_paced(void **state)
{
    (void)state;
    for (int i = 0; i < 200; i++)
        question(DYNAMO_GET, DYNAMO_PACED);
    for (int i = 0; i < 20; i++)
        question(DYNAMO_WALK, DYNAMO_PACED);
    question(DYNAMO_GET, DYNAMO_NORMAL);
    assert_int_equal(answers, 1);
    tick();
    assert_int_equal(answers, 1 + 128);
    tick();
    assert_int_equal(answers, 1 + 200 + 3);
    tick();
    assert_int_equal(answers, 1 + 200 + 11);
    records_end(&records);
    assert_int_equal(failures, 9);
}

static void accepted_work_waits_out_overload_and_shutdown(void **state)
{
    (void)state;
    refusal = ERR_OVERLOADED;
    question(DYNAMO_GET, DYNAMO_NORMAL);
    assert_false(last.is_continued);
    assert_int_equal(failures, 1);
    question(DYNAMO_GET, DYNAMO_FINISHING);
    assert_true(last.is_continued);
    tick();
    assert_int_equal(answers, 1);
    refusal = 0;
    question(DYNAMO_GET, DYNAMO_NORMAL); // its reply makes room
    assert_true(records_work(&records));
    assert_int_equal(answers, 3);
    assert_int_equal(failures, 1);
}

static void the_wait_is_bounded(void **state)
{
    (void)state;
    refusal = ERR_OVERLOADED;
    question(DYNAMO_GET, DYNAMO_FINISHING);
    for (int i = 0; i < 20; i++)
        tick();
    assert_int_equal(failures, 1);
    assert_int_equal(requests, 10);
}

static void expiry_ignores_the_local_clock(void **state)
{
    struct dynamo_question put = {.verb = DYNAMO_PUT, .then = answered};

    (void)state;
    for (int exact = 0; exact < 2; exact++) {
        put.expires_ms = exact ? 5000 : 0;
        put.ttl_ms = exact ? 0 : 700;
        records.store.ask(&records.store, &put);
        records_work(&records);
        assert_int_equal(last.write.ttl_ms, exact ? 0 : 700);
        assert_int_equal(last.set & PUT_SET_EXPIRES ? last.write.expires_ms : 0, exact ? 5000 : 0);
    }
}

static void errors_recommend_no_native_options(void **state)
{
    static const char *const rows[][2] = {
        {"unknown; read the key with --latest to find out", "unknown"},
        {"unknown; retry with the same token, or use --pw 1", "unknown"},
        {"retry, or allow fallback nodes (omit --strict), or use --r 12", "retry"},
        {"get a, or use --r 1: shard 7", "get a, or use --r 1: shard 7"}};

    (void)state;
    refusal = ERR_TIMEOUT;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        refusal_text = slice_of_text(rows[i][0]);
        question(DYNAMO_GET, DYNAMO_NORMAL);
        assert_true(slice_is(last_why, rows[i][1]));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(background_work_is_paced, setup),
        cmocka_unit_test_setup(accepted_work_waits_out_overload_and_shutdown, setup),
        cmocka_unit_test_setup(expiry_ignores_the_local_clock, setup),
        cmocka_unit_test_setup(errors_recommend_no_native_options, setup),
        cmocka_unit_test_setup(the_wait_is_bounded, setup)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
