// SPDX-License-Identifier: Apache-2.0
// The library and buckets of types: which records it asks for, what it makes of them, and that it
// never adds twice.
#include "base/err.h"
#include "node/data/group.h"
#include "node/data/typed.h"
#include "tests/lib/asker.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

static struct quorate_result last; // numbers only
static char asked[128];
static char shown[64]; // values, or fields with theirs

static void add_shown(const char *before, struct quorate_bytes bytes)
{
    size_t size = strlen(shown);

    (void)snprintf(shown + size, sizeof shown - size, "%s%.*s", before, (int)bytes.size,
                   bytes.size ? (const char *)bytes.data : "");
}

static void done(void *data, const struct quorate_result *result)
{
    last = *result;
    shown[0] = 0;
    for (size_t i = 0; i < result->value_count; i++)
        add_shown("", result->values[i].value);
    for (size_t i = 0; i < result->field_count; i++) {
        add_shown(i ? " " : "", result->fields[i].name);
        add_shown("=", result->fields[i].value);
    }
    asker_done(data, result);
}

// Notes "put visits [] 0 'one'": method, key, rest, amount, value.
static void note(const struct request *it)
{
    struct slice group = {0}, rest = {0}, value = request_write(it)->value;

    (void)group_decode(it->key, &group, &rest);
    if (it->method == METHOD_PUT)
        assert_true(typed_is_text(value));
    value = slice_of(value.data + (value.size > 0), value.size - (value.size > 0));
    (void)snprintf(asked, sizeof asked, "%s %.*s [%.*s] %d '%.*s'", method_name(it->method),
                   (int)group.size, (const char *)group.data, (int)rest.size,
                   rest.size ? (const char *)rest.data : "", (int)request_write(it)->amount,
                   (int)value.size, value.size ? (const char *)value.data : "");
}

static void answer_done(struct guest *guest, const struct wire_request *request)
{
    struct reply reply = {
        .method = request->request.method, .kv.dot = {1, 2}, .kv.acks = 2, .kv.number = -7};

    if (request->request.method == METHOD_TOPOLOGY) {
        answer_well(guest, request);
        return;
    }
    note(&request->request);
    reply.kv.replaced = true;
    guest_reply(guest, request->id, &reply);
}

static void asks(struct asker *asker, const char *wanted)
{
    asker_wait(asker, asker->done + 1);
    assert_string_equal(asked, wanted);
    assert_int_equal(last.err, 0);
}

static void what_is_asked_is_a_record(void **state)
{
    struct quorate_key key = quorate_key("$redis.0", "k");
    struct quorate_field_key field = quorate_field_key("$redis.0", "k", "f");
    struct quorate_bytes text = quorate_text("v");
    struct quorate_done end;
    struct asker asker;

    (void)state;
    asker_open(&asker, answer_done);
    end = quorate_done(done, &asker);
    quorate_put_start(asker.client, key, text, NULL, end);
    asks(&asker, "put k [] 0 'v'");
    quorate_counter_add_start(asker.client, key, -5, NULL, end);
    asks(&asker, "add k [] -5 ''");
    assert_int_equal(last.number, -7);
    quorate_set_add_start(asker.client, key, text, NULL, end);
    asks(&asker, "put k [sv] 0 ''");
    assert_true(last.replaced);
    quorate_set_remove_start(asker.client, key, text, NULL, end);
    asks(&asker, "delete k [sv] 0 ''");
    quorate_set_has_start(asker.client, key, text, NULL, end);
    asks(&asker, "get k [sv] 0 ''");
    quorate_hash_put_start(asker.client, field, text, NULL, end);
    asks(&asker, "put k [hf] 0 'v'");
    quorate_hash_add_start(asker.client, field, 3, NULL, end);
    asks(&asker, "add k [hf] 3 ''");
    quorate_hash_get_start(asker.client, field, NULL, end);
    asks(&asker, "get k [hf] 0 ''");
    quorate_hash_remove_start(asker.client, field, NULL, end);
    asks(&asker, "delete k [hf] 0 ''");
    asker_close(&asker);
}

// A text, and what two nodes have added to it; a third sum is on a text that is gone.
static void answer_counter(struct guest *guest, const struct wire_request *request)
{
    struct typed_sum sums[] = {{{1, 2}, 8, 40}, {{1, 2}, 9, -1}, {{3, 4}, 9, 1000}};
    struct version versions[4] = {{.dot = {1, 2},
                                   .stamp = 1 << 16,
                                   .expires_ms = 5,
                                   .value = slice_of("\0"
                                                     "3",
                                                     2)}};
    struct buffer bytes[3] = {{0}};
    struct reply reply = {.method = request->request.method,
                          .kv.found = true,
                          .kv.versions = versions,
                          .kv.version_count = 4};

    for (uint32_t i = 0; i < 3; i++) {
        typed_write_sum(&sums[i], &bytes[i]);
        versions[i + 1] = (struct version){
            .dot = {5, i + 1}, .stamp = (2 + i) << 16, .value = buffer_slice(&bytes[i])};
    }
    guest_reply(guest, request->id, &reply);
    for (uint32_t i = 0; i < 3; i++)
        buffer_done(&bytes[i]);
}

static void a_counter_is_read_as_its_total(void **state)
{
    struct asker asker;

    (void)state;
    asker_open(&asker, answer_counter);
    quorate_get_start(asker.client, quorate_key("$redis.0", "k"), NULL, quorate_done(done, &asker));
    asker_wait(&asker, 1);
    assert_true(last.found && last.value_count == 1);
    assert_string_equal(shown, "42");
    asker_close(&asker);
}

// Two fields and a member, which others added at the same time.
static void answer_group(struct guest *guest, const struct wire_request *request)
{
    struct version text = {.dot = {1, 2}, .value = slice_of("\0v", 2)};
    struct scan_item items[] = {{.key = slice_of_text("\1khone")},
                                {.key = slice_of_text("\1ksmember")},
                                {.key = slice_of_text("\1khtwo")}};
    struct reply reply = {
        .method = request->request.method, .scan.items = items, .scan.item_count = 3};

    for (uint32_t i = 0; i < 3; i++) {
        items[i].bucket = request->request.bucket;
        items[i].versions = &text;
        items[i].version_count = 1;
    }
    guest_reply(guest, request->id, &reply);
}

static void fields_of_one_kind_are_shown(void **state)
{
    struct asker asker;

    (void)state;
    asker_open(&asker, answer_group);
    quorate_hash_fields_start(asker.client, quorate_key("$redis.0", "k"), NULL,
                              quorate_done(done, &asker));
    asker_wait(&asker, 1);
    assert_string_equal(shown, "one=v two=v");
    quorate_set_members_start(asker.client, quorate_key("$redis.0", "k"), NULL,
                              quorate_done(done, &asker));
    asker_wait(&asker, 2);
    assert_string_equal(shown, "member=v");
    asker_close(&asker);
}

static void what_cannot_be_is_refused_here(void **state)
{
    char bytes[2040];
    struct quorate_key key = {quorate_text("$redis.0"), quorate_bytes(bytes, sizeof bytes)};
    struct asker asker;

    (void)state;
    (void)memset(bytes, 'k', sizeof bytes);
    asker_open(&asker, answer_done);
    quorate_set_add_start(asker.client, quorate_key("users", "k"), quorate_text("m"), NULL,
                          quorate_done(done, &asker));
    asker_wait(&asker, 1);
    assert_int_equal(last.err, QUORATE_INVALID);
    assert_non_null(strstr(asker.message, "buckets named $redis.NAME"));
    quorate_set_add_start(asker.client, key, quorate_text(""), NULL, quorate_done(done, &asker));
    asker_wait(&asker, 2);
    assert_int_equal(last.err, QUORATE_TOO_LARGE);
    quorate_counter_add_start(asker.client, key, 1, NULL, quorate_done(done, &asker));
    asker_wait(&asker, 3);
    assert_int_equal(last.err, 0);
    asker_close(&asker);
}

static void what_may_have_been_added_is_not_repeated(void **state)
{
    struct asker asker;

    (void)state;
    asker_open(&asker, answer_hanging_up);
    quorate_counter_add_start(asker.client, quorate_key("$redis.0", "k"), 1, NULL,
                              quorate_done(done, &asker));
    asker_wait(&asker, 1);
    assert_true(last.err == QUORATE_CLOSED && last.unknown && last.attempts == 1);
    assert_ptr_equal(strstr(asker.message, "add k: "), asker.message);
    assert_non_null(strstr(asker.message, "may count it twice"));
    asker_close(&asker);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_asked_is_a_record),
        cmocka_unit_test(a_counter_is_read_as_its_total),
        cmocka_unit_test(fields_of_one_kind_are_shown),
        cmocka_unit_test(what_cannot_be_is_refused_here),
        cmocka_unit_test(what_may_have_been_added_is_not_repeated),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
