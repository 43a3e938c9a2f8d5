// SPDX-License-Identifier: Apache-2.0
// The library and writes with a condition: what it asks for, what it makes of the answers, and that
// it never asks twice for what may have been done.
#include "base/err.h"
#include "tests/lib/asker.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

static struct quorate_result last; // numbers only
static char first_value[16];
static char asked[64];

static void done(void *data, const struct quorate_result *result)
{
    last = *result;
    first_value[0] = 0;
    if (result->value_count)
        (void)snprintf(first_value, sizeof first_value, "%.*s", (int)result->values[0].value.size,
                       (const char *)result->values[0].value.data);
    asker_done(data, result);
}

// Notes "put absent token=abc latest=0", and does it.
static void answer_done(struct guest *guest, const struct wire_request *request)
{
    const struct request *it = &request->request;
    struct reply reply = {.method = it->method, .kv.dot = {1, 2}, .kv.acks = 2, .kv.w = 2};

    if (it->method == METHOD_TOPOLOGY) {
        answer_well(guest, request);
        return;
    }
    (void)snprintf(asked, sizeof asked, "%s %s token=%.*s latest=%d", method_name(it->method),
                   condition_names[it->write.condition], (int)it->write.token.size,
                   it->write.token.size ? (const char *)it->write.token.data : "", it->latest);
    guest_reply(guest, request->id, &reply);
}

static void put_absent(struct asker *asker)
{
    quorate_put_if_absent_start(asker->client, quorate_key("codes", "x"), quorate_text("mine"),
                                NULL, quorate_done(done, asker));
    asker_wait(asker, asker->done + 1);
}

static void what_is_asked_is_sent(void **state)
{
    struct quorate_put_options seen = {.context = quorate_text("abc")};
    struct quorate_key key = quorate_key("codes", "x");
    struct asker asker;

    (void)state;
    asker_open(&asker, answer_done);
    put_absent(&asker);
    assert_string_equal(asked, "put absent token= latest=0");
    assert_true(!last.err && last.acks == 2);
    quorate_put_if_present_start(asker.client, key, quorate_text("v"), &seen,
                                 quorate_done(done, &asker));
    asker_wait(&asker, 2);
    assert_string_equal(asked, "put present token= latest=0");
    quorate_put_if_unchanged_start(asker.client, key, quorate_text("v"), &seen,
                                   quorate_done(done, &asker));
    asker_wait(&asker, 3);
    assert_string_equal(asked, "put unchanged token=abc latest=0");
    quorate_delete_if_unchanged_start(asker.client, key, &seen, quorate_done(done, &asker));
    asker_wait(&asker, 4);
    assert_string_equal(asked, "delete unchanged token=abc latest=0");
    quorate_get_latest_start(asker.client, NULL, key, NULL, quorate_done(done, &asker));
    asker_wait(&asker, 5);
    assert_string_equal(asked, "get none token= latest=1");
    quorate_delete_if_unchanged_start(asker.client, key, NULL, quorate_done(done, &asker));
    asker_wait(&asker, 6);
    assert_true(last.err == QUORATE_INVALID && !last.unknown);
    assert_string_equal(
        asker.message, "delete x: the condition requires a causal context to compare the key with");
    asker_close(&asker);
}

static void answer_taken(struct guest *guest, const struct wire_request *request)
{
    struct version version = {.value = slice_of_text("theirs"), .dot = {3, 4}};
    struct reply reply = {.method = request->request.method,
                          .err = ERR_PRECONDITION,
                          .text = slice_of_text("put x: it has a value"),
                          .kv.found = true,
                          .kv.versions = &version,
                          .kv.version_count = 1,
                          .kv.token = slice_of_text("now")};

    guest_reply(guest, request->id, &reply);
}

static void who_loses_is_told_what_is_there(void **state)
{
    struct asker asker;

    (void)state;
    asker_open(&asker, answer_taken);
    put_absent(&asker);
    assert_true(last.err == QUORATE_PRECONDITION && !last.unknown && last.attempts == 1);
    assert_true(last.found && last.value_count == 1 && last.context.size == 3);
    assert_string_equal(first_value, "theirs");
    assert_string_equal(asker.message, "put x: it has a value");
    asker_close(&asker);
}

// As a node of the first releases answers.
static void answer_old(struct guest *guest, const struct wire_request *request)
{
    struct reply reply = {.method = request->request.method,
                          .err = ERR_INVALID,
                          .text = slice_of_text("put: no option if; it has w, pw")};

    guest_reply(guest, request->id, &reply);
}

static void old_nodes_refuse(void **state)
{
    struct asker asker;

    (void)state;
    asker_open(&asker, answer_old);
    put_absent(&asker);
    assert_true(last.err == QUORATE_INVALID && !last.unknown && last.attempts == 1);
    assert_non_null(strstr(asker.message, "runs an older release"));
    asker_close(&asker);
}

static void what_may_have_happened_is_not_repeated(void **state)
{
    struct asker asker;

    (void)state;
    asker_open(&asker, answer_hanging_up);
    put_absent(&asker);
    assert_true(last.err == QUORATE_CLOSED && last.unknown && last.attempts == 1);
    assert_non_null(strstr(asker.message, "ask the same node for the latest value"));
    asker_close(&asker);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_asked_is_sent),
        cmocka_unit_test(who_loses_is_told_what_is_there),
        cmocka_unit_test(old_nodes_refuse),
        cmocka_unit_test(what_may_have_happened_is_not_repeated),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
