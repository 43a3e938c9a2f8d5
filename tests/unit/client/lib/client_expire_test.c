// SPDX-License-Identifier: Apache-2.0
// The library and a new expiry: what it asks for, what it makes of the answers.
#include "base/err.h"
#include "tests/lib/asker.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { TTL_MS = 1800000 };

static struct quorate_result last; // numbers only

static void done(void *data, const struct quorate_result *result)
{
    last = *result;
    asker_done(data, result);
}

static void ask(struct asker *asker, uint64_t ttl_ms, const struct quorate_expire_options *options)
{
    quorate_expire_start(asker->client, quorate_key("users", "ada"), ttl_ms, options,
                         quorate_done(done, asker));
    asker_wait(asker, asker->done + 1);
}

// Also a time of 0 is said: it would be missing else.
static void answer_as_asked(struct guest *guest, const struct wire_request *request)
{
    const struct request *asked = &request->request;
    struct reply reply = {
        .method = METHOD_EXPIRE, .kv.found = true, .kv.dot = {1, 2}, .kv.acks = 2};

    if (asked->method != METHOD_EXPIRE) { // the client learns the cluster
        answer_well(guest, request);
        return;
    }
    assert_true(asked->set & EXPIRE_SET_TTL);
    assert_true(slice_is(asked->bucket, "users") && slice_is(asked->key, "ada"));
    reply.kv.expires_ms = asked->write.ttl_ms ? 1000000 + asked->write.ttl_ms : 0;
    reply.kv.w = (uint32_t)(asked->r == LEVEL_ALL) + 2 * (uint32_t)(asked->w == LEVEL_ONE) +
                 4 * (uint32_t)(asked->pw == 1) + 8 * (uint32_t)asked->strict;
    guest_reply(guest, request->id, &reply);
}

static void what_is_asked_is_sent(void **state)
{
    struct quorate_expire_options options = {
        .r = QUORATE_LEVEL_ALL, .w = QUORATE_LEVEL_ONE, .pw = 1, .strict = true};
    struct asker asker;

    (void)state;
    asker_open(&asker, answer_as_asked);
    ask(&asker, TTL_MS, &options);
    assert_true(!last.err && last.found && last.dot.counter == 2 && last.acks == 2);
    assert_true(last.expires_ms == 1000000 + TTL_MS);
    assert_int_equal(last.w, 15);
    ask(&asker, 0, NULL);
    assert_true(!last.err && last.found && last.expires_ms == 0);
    assert_int_equal(last.w, 0);
    asker_close(&asker);
}

static void answer_none(struct guest *guest, const struct wire_request *request)
{
    struct reply reply = {.method = request->request.method};

    guest_reply(guest, request->id, &reply);
}

static void a_missing_key_is_no_error(void **state)
{
    struct asker asker;

    (void)state;
    asker_open(&asker, answer_none);
    ask(&asker, TTL_MS, NULL);
    assert_true(!last.err && !last.found);
    asker_close(&asker);
}

static void answer_siblings(struct guest *guest, const struct wire_request *request)
{
    struct reply reply = {.method = request->request.method,
                          .err = ERR_CONFLICT,
                          .text = slice_of_text("the key has 2 siblings")};

    guest_reply(guest, request->id, &reply);
}

// As a node of the first release answers.
static void answer_old(struct guest *guest, const struct wire_request *request)
{
    struct reply reply = {.method = request->request.method,
                          .err = ERR_METHOD,
                          .text = slice_of_text("no method expire")};

    guest_reply(guest, request->id, &reply);
}

static void refusals_are_final_and_known(void **state)
{
    struct asker asker;

    (void)state;
    asker_open(&asker, answer_siblings);
    ask(&asker, TTL_MS, NULL);
    assert_true(last.err == QUORATE_CONFLICT && !last.unknown && last.attempts == 1);
    assert_string_equal(asker.message, "expire ada: the key has 2 siblings");
    asker.fakes[0].answer = answer_old;
    ask(&asker, TTL_MS, NULL);
    assert_true(last.err == QUORATE_METHOD && !last.unknown && last.attempts == 1);
    assert_non_null(strstr(asker.message, "runs an older release"));
    assert_non_null(strstr(asker.message, asker.fakes[0].address));
    asker_close(&asker);
}

// As for a put: it may have happened, and the program decides.
static void what_may_have_happened_is_not_repeated(void **state)
{
    struct asker asker;

    (void)state;
    asker_open(&asker, answer_hanging_up);
    ask(&asker, TTL_MS, NULL);
    assert_true(last.err == QUORATE_CLOSED && last.unknown && last.attempts == 1);
    asker_close(&asker);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_asked_is_sent),
        cmocka_unit_test(a_missing_key_is_no_error),
        cmocka_unit_test(refusals_are_final_and_known),
        cmocka_unit_test(what_may_have_happened_is_not_repeated),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
