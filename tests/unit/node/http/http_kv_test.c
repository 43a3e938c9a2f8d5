// SPDX-License-Identifier: Apache-2.0
// Requests for keys over HTTP as the machine gets them, and its replies as responses.
#include "node/data/absence.h"
#include "node/http/kv.h"

#include "base/err.h"
#include "base/text.h"
#include "node/data/typed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

static const char tagged[] = "Quorate-Context: YWJj\r\nETag: \"YWJj\"\r\n";
static unsigned last_form;

static void assert_slice(struct slice is, const char *wanted)
{
    if (!slice_is(is, wanted))
        fail_msg("\"%.*s\" instead of \"%s\"", (int)is.size, (const char *)is.data, wanted);
}

static int ask(llhttp_method_t method, const char *path, const char *query, struct arena *arena,
               struct request *out)
{
    struct http_request http = {.method = method,
                                .path = slice_of_text(path),
                                .query = slice_of_text(query),
                                .body = slice_of_text("body")};
    const char *why = NULL;
    int status = kv_request(&http, arena, out, &last_form, &why);

    assert_true((status == 0) == (why == NULL));
    return status;
}

static void test_requests(void **state)
{
    struct arena arena = {0};
    struct request request;

    (void)state;
    assert_int_equal(
        ask(HTTP_GET, "/kv/a%2Fb/c/d%00", "r=all&pr=1&timeout=500ms", &arena, &request), 0);
    assert_int_equal(request.method, METHOD_GET);
    assert_slice(request.bucket, "a/b");
    assert_int_equal(request.key.size, 4);
    assert_memory_equal(request.key.data, "c/d", 4);
    assert_int_equal(request.r, LEVEL_ALL);
    assert_int_equal(request.pr, 1);
    assert_int_equal(request.timeout_ms, 500);
    assert_int_equal(request.write.value.size, 0);
    assert_int_equal(ask(HTTP_PUT, "/kv/a/b", "w=quorum&pw=one&ttl=2m&blind=siblings&strict=true&",
                         &arena, &request),
                     0);
    assert_int_equal(request.method, METHOD_PUT);
    assert_int_equal(request.w, LEVEL_QUORUM);
    assert_int_equal(request.pw, LEVEL_ONE);
    assert_int_equal(request.write.ttl_ms, 120000);
    assert_int_equal(request.write.blind, BLIND_SIBLINGS);
    assert_true(request.strict);
    assert_slice(request.write.value, "body");
    assert_int_equal(ask(HTTP_DELETE, "/kv/a/b", "", &arena, &request), 0);
    assert_int_equal(request.method, METHOD_DELETE);
    assert_int_equal(request.write.value.size, 0);
    arena_done(&arena);
}

static void test_refused(void **state)
{
    static const struct {
        llhttp_method_t method;
        const char *path;
        const char *query;
        int status;
    } rows[] = {
        {HTTP_POST, "/kv/a/b", "", 405},
        {HTTP_GET, "/kv/a", "", 400},
        {HTTP_GET, "/kv/a/", "", 400},
        {HTTP_GET, "/kv//b", "", 400},
        {HTTP_GET, "/kv/a/%zz", "", 400},
        {HTTP_GET, "/kv/a/b", "w=1", 400},
        {HTTP_GET, "/kv/a/b", "r", 400},
        {HTTP_GET, "/kv/a/b", "r=1%00", 400},
        {HTTP_PUT, "/kv/a/b", "ttl=3600", 400},
        {HTTP_PUT, "/kv/a/b", "ttl=0s", 400},
        {HTTP_DELETE, "/kv/a/b", "ttl=1h", 400},
        {HTTP_PUT, "/kv/a/b", "timeout=61s", 400},
        {HTTP_GET, "/kv/a/b", "strict=yes", 400},
        {HTTP_PUT, "/kv/a/b", "ttl=1h&expires_ms=5", 400},
        {HTTP_PUT, "/kv/a/b", "expires_ms=-1", 400},
        {HTTP_PUT, "/kv/a/b", "collapse=true", 400},
        {HTTP_GET, "/kv/a/b", "prefix=a", 400},
        {HTTP_POST, "/kv/a/b", "method=get", 400},
        {HTTP_POST, "/counters/a/b", "method=%64elete", 400},
        {HTTP_POST, "/kv/a/b", "method=put&method=delete", 400},
        {HTTP_PUT, "/kv/a/b", "method=delete", 400},
        {HTTP_GET, "/kv/a/b", "method=delete", 400},
        {HTTP_GET, "/buckets/", "", 400},
        {HTTP_GET, "/buckets/a/b", "", 400},
        {HTTP_POST, "/buckets/a", "method=put", 405},
        {HTTP_POST, "/counters//b", "", 400},
        {HTTP_POST, "/counters/a", "", 400},
        {HTTP_DELETE, "/sets/a/b", "", 405},
        {HTTP_PUT, "/hashes/a/b", "member=m", 405},
        {HTTP_POST, "/sets/a/b", "member=m", 400},
        {HTTP_GET, "/sets/a/b", "field=f", 400},
        {HTTP_GET, "/sets/a/b", "after=*", 400},
        {HTTP_GET, "/hashes/a/b", "field=f&limit=1", 400},
        {HTTP_GET, "/kv/a/b", "field=f", 400},
        {HTTP_PUT, "/sets/a/b", "member=m&member=n", 400},
        {HTTP_DELETE, "/hashes/a/b", "field=&field=f", 400},
        {HTTP_DELETE, "/sets/a/b", "member=m&member=%6d", 0},
        {HTTP_DELETE, "/keys/a", "", 405},
        {HTTP_GET, "/keys/", "", 400},
        {HTTP_GET, "/keys/a/b", "", 400},
        {HTTP_GET, "/keys/$redis.0", "", 400},
        {HTTP_GET, "/keys/a", "limit=0", 400},
        {HTTP_GET, "/keys/a", "limit=1025", 400},
        {HTTP_GET, "/keys/a", "after=%z", 400},
    };
    struct arena arena = {0};
    struct request request;

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (ask(rows[i].method, rows[i].path, rows[i].query, &arena, &request) != rows[i].status)
            fail_msg("%s?%s", rows[i].path, rows[i].query);
    }
    arena_done(&arena);
}

static void test_a_post_to_a_field_needs_an_amount(void **state)
{
    static const struct {
        const char *path, *query, *body;
        int status;
    } rows[] = {
        {"/hashes/a/b", "field=f", "Ann", 400},
        {"/hashes/a/b", "field=f", "{\"name\": \"Ann\"}", 400},
        {"/hashes/a/b", "field=f", "", 0},
        {"/hashes/a/b", "field=f", "{}", 0},
        {"/hashes/a/b", "field=f", " { }\r\n", 0},
        {"/hashes/a/b", "field=f", "null", 0},
        {"/hashes/a/b", "field=f", "\"null\"", 400},
        {"/hashes/a/b", "field=f", "false", 400},
        {"/hashes/a/b", "field=f", "{\"name\": null}", 400},
        {"/hashes/a/b", "field=f", "add=5", 0},
        {"/hashes/a/b", "field=f&add=1", "Ann", 0},
        {"/hashes/a/b", "field=f&method=put", "Ann", 0},
        {"/counters/a/b", "", "Ann", 0},
    };
    struct arena arena = {0};
    struct request request;
    const char *why;

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const struct http_request http = {.method = HTTP_POST,
                                          .path = slice_of_text(rows[i].path),
                                          .query = slice_of_text(rows[i].query),
                                          .body = slice_of_text(rows[i].body)};

        if (kv_request(&http, &arena, &request, &last_form, &why) != rows[i].status)
            fail_msg("%s?%s with %s", rows[i].path, rows[i].query, rows[i].body);
    }
    arena_done(&arena);
}

static void test_headers(void **state)
{
    struct http_request http = {.method = HTTP_PUT, .path = slice_of_text("/kv/a/b")};
    struct arena arena = {0};
    struct request request;
    const char *why = NULL;

    (void)state;
    http.headers[HEADER_CONTEXT] = slice_of_text("YWJj");
    assert_int_equal(kv_request(&http, &arena, &request, &last_form, &why), 0);
    assert_true(request.write.has_token);
    assert_slice(request.write.token, "abc");
    http.headers[HEADER_CONTEXT] = slice_of_text("!");
    assert_int_equal(kv_request(&http, &arena, &request, &last_form, &why), 400);
    http.headers[HEADER_CONTEXT] = (struct slice){0};
    http.headers[HEADER_IF_UNMODIFIED_SINCE] = slice_of_text("today");
    assert_int_equal(kv_request(&http, &arena, &request, &last_form, &why), 501);
    assert_int_equal(last_form, 0);
    http.headers[HEADER_ACCEPT] = slice_of_text("text/plain, application/json;q=0.9");
    (void)kv_request(&http, &arena, &request, &last_form, &why);
    assert_int_equal(last_form, KV_JSON);
    arena_done(&arena);
}

static void test_conditions(void **state)
{
    static const struct {
        const char *match, *none, *context;
        int status;
        enum condition condition;
    } rows[] = {
        {"", "", "YWJj", 0, CONDITION_NONE},
        {"", "*", "", 0, CONDITION_ABSENT},
        {"*", "", "", 0, CONDITION_PRESENT},
        {"\"YWJj\"", "", "", 0, CONDITION_UNCHANGED},
        {"YWJj", "", "", 400, 0},
        {"\"", "", "", 400, 0},
        {"\"YWJj\", W/", "", "", 400, 0},
        {"\"\", \"!\",W/\"YWJj\"", "", "", 0, CONDITION_UNCHANGED},
        {"", "\"YWJj\"", "", 0, CONDITION_ANY},
        {"*", "*", "", 400, 0},
        {"*", "", "YWJj", 400, 0},
    };
    struct arena arena = {0};
    struct request request;

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct http_request http = {.method = HTTP_DELETE, .path = slice_of_text("/kv/a/b")};
        const char *why = NULL;

        http.headers[HEADER_IF_MATCH] = slice_of_text(rows[i].match);
        http.headers[HEADER_IF_NONE_MATCH] = slice_of_text(rows[i].none);
        http.headers[HEADER_CONTEXT] = slice_of_text(rows[i].context);
        if (kv_request(&http, &arena, &request, &last_form, &why) != rows[i].status)
            fail_msg("row %zu: %s", i, why ? why : "taken");
        if (rows[i].status)
            continue;
        assert_int_equal(request.write.condition, rows[i].condition);
        assert_int_equal(request.write.has_token, i == 0);
        assert_int_equal(last_form, rows[i].condition >= CONDITION_UNCHANGED ? KV_TAGS : 0);
        if (request.write.has_token)
            assert_slice(request.write.token, "abc");
    }
    assert_int_equal(ask(HTTP_GET, "/kv/a/b", "latest=true", &arena, &request), 0);
    assert_true(request.latest);
    arena_done(&arena);
}

static void assert_response(const struct reply *reply, unsigned form, int status,
                            const char *headers, const char *body)
{
    struct buffer lines = {0}, text = {0};
    struct http_response response = {0};

    kv_response(reply, form, &lines, &text, &response);
    assert_int_equal(response.status, status);
    assert_slice(response.headers, headers);
    assert_slice(response.body, body);
    buffer_done(&lines);
    buffer_done(&text);
}

static void test_responses(void **state)
{
    static const char counted[] =
        "Quorate-Replicas: 2\r\nQuorate-Context: YWJj\r\nETag: \"YWJj\"\r\n";
    struct version versions[] = {
        {.dot = {1, 2}, .stamp = 7 << 16, .value = slice_of_text("x")},
        {.dot = {3, 4}, .stamp = 8 << 16, .expires_ms = 9, .value = slice_of("\xff", 1)}};
    struct reply reply = {.method = METHOD_GET,
                          .kv.versions = versions,
                          .kv.version_count = 1,
                          .kv.token = slice_of_text("abc"),
                          .kv.replies = 2,
                          .kv.r = 2};

    (void)state;
    assert_response(&reply, 0, 200, counted, "x");
    reply.kv.version_count = 2;
    assert_response(&reply, 0, 300, counted,
                    "{\"found\":true,\"values\":[{\"value\":\"x\",\"encoding\":\"utf8\","
                    "\"stamp_ms\":7,\"dot\":\"0000000000000001:2\",\"expires_ms\":null},"
                    "{\"value\":\"/w==\",\"encoding\":\"base64\",\"stamp_ms\":8,"
                    "\"dot\":\"0000000000000003:4\",\"expires_ms\":9}],\"context\":\"YWJj\","
                    "\"replies\":2,\"r\":2,\"unanimous\":false}\n");
    reply.kv.version_count = 0;
    reply.kv.token = (struct slice){0};
    assert_response(&reply, 0, 404, "Quorate-Replicas: 2\r\n", "NOT_FOUND there is no value\n");
    assert_response(&reply, KV_JSON, 404, "Quorate-Replicas: 2\r\n",
                    "{\"found\":false,\"values\":[],\"context\":null,\"replies\":2,\"r\":2,"
                    "\"unanimous\":false}\n");
    reply.fallback_only = true;
    assert_response(&reply, KV_JSON, 503,
                    "Quorate-Fallback-Only: true\r\nQuorate-Replicas: 2\r\nRetry-After: 1\r\n",
                    "UNAVAILABLE " ABSENCE_UNKNOWN "\n");
    assert_response(&reply, KV_ANY_REPLICAS, 404,
                    "Quorate-Fallback-Only: true\r\nQuorate-Replicas: 2\r\n",
                    "NOT_FOUND no owner of the key answered, so it may still exist\n");
    reply = (struct reply){.method = METHOD_PUT, .kv.acks = 3, .fallbacks = 1};
    assert_response(&reply, 0, 204, "Quorate-Replicas: 3\r\nQuorate-Fallbacks: 1\r\n", "");
    reply = (struct reply){.method = METHOD_PUT,
                           .err = ERR_UNAVAILABLE,
                           .owners = {1, 2},
                           .region = slice_of_text("eu")};
    assert_response(&reply, 0, 503,
                    "Quorate-Owners: 1/2\r\nQuorate-Region: eu\r\nRetry-After: 1\r\n",
                    "UNAVAILABLE \n");
    reply = (struct reply){.method = METHOD_PUT, .kv.token = slice_of_text("abc")};
    assert_response(&reply, KV_JSON, 204, tagged, "");
    reply = (struct reply){
        .method = METHOD_PUT, .err = ERR_UNAVAILABLE, .text = slice_of_text("put k: 1 of 2")};
    assert_response(&reply, 0, 503, "Retry-After: 1\r\n", "UNAVAILABLE put k: 1 of 2\n");
    reply.err = ERR_TIMEOUT;
    reply.text = slice_of_text("put k: 1 of 2; retry with the same token, or use --w 1");
    assert_response(&reply, 0, 504, "", "TIMEOUT put k: 1 of 2\n");
    reply = (struct reply){.method = METHOD_PUT,
                           .err = ERR_PRECONDITION,
                           .text = slice_of_text("put k: there is a value"),
                           .kv.token = slice_of_text("abc")};
    assert_response(&reply, 0, 412, "Quorate-Context: YWJj\r\n",
                    "PRECONDITION put k: there is a value\n");
}

static void test_equal_siblings(void **state)
{
    struct version versions[] = {{.expires_ms = 5, .value = slice_of_text("x")},
                                 {.expires_ms = 9, .value = slice_of_text("x")},
                                 {.expires_ms = 7, .value = slice_of_text("x")}};
    struct reply reply = {.method = METHOD_GET, .kv.versions = versions, .kv.version_count = 3};

    (void)state;
    assert_response(&reply, KV_COLLAPSE, 200, "", "x");
    assert_response(&reply, KV_COLLAPSE | KV_JSON, 200, "",
                    "{\"found\":true,\"values\":[{\"value\":\"x\",\"encoding\":\"utf8\","
                    "\"stamp_ms\":0,\"dot\":\"0000000000000000:0\",\"expires_ms\":9}],"
                    "\"context\":null,\"replies\":0,\"r\":0,\"unanimous\":false}\n");
}

// In a bucket of types a key is that of a record, and its value a text behind a byte 0.
static void test_typed_requests(void **state)
{
    struct arena arena = {0};
    struct request request;

    (void)state;
    assert_int_equal(ask(HTTP_PUT, "/kv/$redis.0/hits", "", &arena, &request), 0);
    assert_slice(request.key, "\4hits");
    assert_int_equal(request.write.value.size, 5);
    assert_memory_equal(request.write.value.data, "\0body", 5);
    assert_int_equal(ask(HTTP_POST, "/kv/$redis.0/hits", "add=-5&w=all", &arena, &request), 0);
    assert_int_equal(request.method, METHOD_ADD);
    assert_slice(request.key, "\4hits");
    assert_int_equal(request.write.amount, -5);
    assert_int_equal(request.w, LEVEL_ALL);
    assert_int_equal(ask(HTTP_POST, "/kv/$redis.0/hits", "", &arena, &request), 0);
    assert_int_equal(request.write.amount, 1);
    assert_int_equal(ask(HTTP_POST, "/kv/$redis.0/hits", "add=1.5", &arena, &request), 400);
    assert_int_equal(ask(HTTP_POST, "/counters/a%20b/hits", "", &arena, &request), 0);
    assert_slice(request.bucket, "$redis.a b");
    assert_int_equal(ask(HTTP_POST, "/kv/users/hits", "", &arena, &request), 405);
    assert_int_equal(ask(HTTP_POST, "/kv/users/hits", "w=1&method=put", &arena, &request), 0);
    assert_int_equal(request.method, METHOD_PUT);
    assert_slice(request.write.value, "body");
    assert_int_equal(ask(HTTP_POST, "/counters/a/hits", "method=delete", &arena, &request), 0);
    assert_int_equal(request.method, METHOD_DELETE);
    arena_done(&arena);
}

static void test_typed_responses(void **state)
{
    struct version version = {.dot = {1, 2}, .value = slice_of("\0ada", 4)};
    struct reply reply = {.method = METHOD_GET, .kv.versions = &version, .kv.version_count = 1};
    struct typed_sum sum = {.node = 7, .amount = -42};
    struct buffer bytes = {0};

    (void)state;
    assert_response(&reply, KV_TYPED, 200, "", "ada");
    typed_write_sum(&sum, &bytes);
    version.value = buffer_slice(&bytes);
    assert_response(&reply, KV_TYPED, 200, "", "-42");
    sum.text = (struct dot){3, 4}; // which is not there any more
    buffer_reset(&bytes, SIZE_MAX);
    typed_write_sum(&sum, &bytes);
    version.value = buffer_slice(&bytes);
    assert_response(&reply, KV_TYPED, 404, "", "NOT_FOUND there is no value\n");
    buffer_done(&bytes);
    reply = (struct reply){.method = METHOD_ADD, .kv.number = -7};
    assert_response(&reply, KV_TYPED, 200, "", "-7\n");
    reply.err = ERR_KIND;
    assert_response(&reply, KV_TYPED, 409, "", "KIND \n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_requests),
                                       cmocka_unit_test(test_refused),
                                       cmocka_unit_test(test_headers),
                                       cmocka_unit_test(test_a_post_to_a_field_needs_an_amount),
                                       cmocka_unit_test(test_conditions),
                                       cmocka_unit_test(test_responses),
                                       cmocka_unit_test(test_typed_requests),
                                       cmocka_unit_test(test_typed_responses),
                                       cmocka_unit_test(test_equal_siblings)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
