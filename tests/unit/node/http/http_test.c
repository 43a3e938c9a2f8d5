// SPDX-License-Identifier: Apache-2.0
// Requests of HTTP cut at every place, in chunks, one behind the other, and beyond the limits.
#include "node/http/http.h"

#include "base/err.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { BODY_MAX = 100 };

static void assert_slice(struct slice is, const char *wanted)
{
    if (!slice_is(is, wanted))
        fail_msg("\"%.*s\" instead of \"%s\"", (int)is.size, (const char *)is.data, wanted);
}

// All but the last `behind` bytes are one request; it is found whatever the pieces that arrive, in
// memory that moves.
static struct http_request scan_pieces(struct http_scan *scan, const char *text, size_t first,
                                       size_t behind)
{
    static char *memory;
    size_t all = strlen(text), size = 0;
    struct http_request request;

    for (size_t end = first; end < all - behind; end++) {
        free(memory);
        memory = malloc(end);
        memcpy(memory, text, end);
        assert_int_equal(http_scan_more(scan, slice_of(memory, end), &request, &size), ERR_AGAIN);
    }
    free(memory);
    memory = malloc(all);
    memcpy(memory, text, all);
    assert_int_equal(http_scan_more(scan, slice_of(memory, all), &request, &size), 0);
    assert_int_equal(size, all - behind);
    return request;
}

static void test_pieces(void **state)
{
    static const char get[] = "GET /kv/a/b%20c?r=1&x HTTP/1.1\r\nHost: here:1\r\n"
                              "Other: thing\r\nQUORATE-context:  abc \r\n\r\n";
    static const char put[] = "PUT /kv/a/b HTTP/1.1\r\nHost: h\r\nContent-Length: 5\r\n\r\nhello";
    static const char chunks[] = "PUT /c HTTP/1.1\r\nhost: h\r\nTransfer-Encoding: chunked\r\n\r\n"
                                 "3\r\nhel\r\n2;x=y\r\nlo\r\n0\r\nHost: not me\r\n\r\n";
    struct http_request request;
    struct http_scan scan;
    char both[600];

    (void)state;
    http_scan_init(&scan, BODY_MAX);
    for (size_t first = 1; first < sizeof get - 1; first++) {
        request = scan_pieces(&scan, get, first, 0);
        assert_int_equal(request.method, HTTP_GET);
        assert_slice(request.path, "/kv/a/b%20c");
        assert_slice(request.query, "r=1&x");
        assert_slice(request.headers[HEADER_HOST], "here:1");
        assert_slice(request.headers[HEADER_CONTEXT], "abc");
        assert_slice(request.headers[HEADER_EXPECT], "");
        assert_true(request.keep_alive);
    }
    for (size_t first = 1; first < sizeof put - 1; first++)
        assert_slice(scan_pieces(&scan, put, first, 0).body, "hello");
    for (size_t first = 1; first < sizeof chunks - 1; first++) {
        request = scan_pieces(&scan, chunks, first, 0);
        assert_slice(request.body, "hello");
        assert_slice(request.headers[HEADER_HOST], "h");
    }
    snprintf(both, sizeof both, "%s%s", chunks, get);
    assert_slice(scan_pieces(&scan, both, 1, sizeof get - 1).body, "hello");
    snprintf(both, sizeof both, "%s%s", put, get);
    assert_slice(scan_pieces(&scan, both, 1, sizeof get - 1).body, "hello");
    snprintf(both, sizeof both, "%s%s", get, put);
    assert_slice(scan_pieces(&scan, both, 1, sizeof put - 1).path, "/kv/a/b%20c");
    http_scan_done(&scan);
}

static void assert_refused(const char *text, int err, int status)
{
    struct http_request request;
    struct http_scan scan;
    size_t size;
    int got = ERR_AGAIN;

    http_scan_init(&scan, BODY_MAX);
    for (size_t end = 1; got == ERR_AGAIN && end <= strlen(text); end++)
        got = http_scan_more(&scan, slice_of(text, end), &request, &size);
    if (got != err || scan.status != status)
        fail_msg("%.40s...: %d, %d", text, got, scan.status);
    http_scan_done(&scan);
}

static void test_refused(void **state)
{
    static const char chunked[] = "PUT / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n";
    char *text = malloc(2 * HTTP_HEAD_MAX + 4 * BODY_MAX);
    char *end = text + sprintf(text, "GET / HTTP/1.1\r\nX: ");

    (void)state;
    assert_refused("HELLO\r\n\r\n", ERR_PROTOCOL, 400);
    assert_refused("\x94\x01\x02", ERR_PROTOCOL, 400);
    assert_refused("GET / HTTP/2.0\r\n\r\n", ERR_PROTOCOL, 505);
    assert_refused("GET / HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n", ERR_PROTOCOL, 400);
    assert_refused("PUT / HTTP/1.1\r\nContent-Length: 101\r\n\r\n", ERR_TOO_LARGE, 413);
    assert_refused("PUT / HTTP/1.1\r\nContent-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n",
                   ERR_PROTOCOL, 400);
    memset(end, 'x', HTTP_HEAD_MAX);
    end[HTTP_HEAD_MAX] = 0;
    assert_refused(text, ERR_TOO_LARGE, 431);
    end = text + sprintf(text, "%s", chunked);
    for (int i = 0; i <= BODY_MAX; i++)
        end += sprintf(end, "1\r\nx\r\n");
    assert_refused(text, ERR_TOO_LARGE, 413);
    // Few bytes, but a great many around them.
    end = text + sprintf(text, "%s1;", chunked);
    memset(end, 'x', HTTP_HEAD_MAX + 2 * BODY_MAX);
    end[HTTP_HEAD_MAX + 2 * BODY_MAX] = 0;
    assert_refused(text, ERR_TOO_LARGE, 413);
    free(text);
}

#define PUT     "PUT / HTTP/1.1\r\nHost: h\r\n"
#define CHUNKED PUT "Transfer-Encoding: chunked\r\n\r\n"

// A proxy could read each of these differently, so none may be executed.
static void test_ambiguous_framing(void **state)
{
    static const char *const malformed[] = {
        PUT "X: a\rXContent-Length: 1\r\n\r\nx",
        PUT "X:\rXContent-Length: 1\r\n\r\nx",
        PUT "\rX",
        PUT "Content-Length : 1\r\n\r\nx",
        PUT "X: a\r\n b\r\n\r\n",
        "\r" PUT "\r\n",
        CHUNKED "1\r\nxAB0\r\n\r\n",
        CHUNKED "1\rXx\r\n0\r\n\r\n",
        CHUNKED "1;a\nb\r\nx\r\n0\r\n\r\n",
        CHUNKED "0\r\n\rX",
        PUT "Transfer-Encoding: gzip\r\n\r\n",
        PUT "Transfer-Encoding:\r\n\r\n",
        "PUT / HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
        "GET / HTTP/1.1\r\n\r\n",
        "GET / HTTP/1.1\r\nHost:\r\nHost: h\r\n\r\n",
        "GET http://localhost:x@other/ HTTP/1.1\r\nHost: h\r\n\r\n",
    };

    (void)state;
    for (size_t i = 0; i < sizeof malformed / sizeof malformed[0]; i++)
        assert_refused(malformed[i], ERR_PROTOCOL, 400);
    assert_refused(PUT "Transfer-Encoding: gzip, chunked\r\n\r\n", ERR_PROTOCOL, 501);
    assert_refused(PUT "Transfer-Encoding: gzip\r\nTransfer-Encoding: chunked\r\n\r\n",
                   ERR_PROTOCOL, 501);
}

static void test_targets(void **state)
{
    static const char *const rows[][4] = {
        {"GET HTTP://a:1/kv/b/c?r=1 HTTP/1.1\r\nHost: h\r\n\r\n", "a:1", "/kv/b/c", "r=1"},
        {"GET https://a?x HTTP/1.1\r\nHost: h\r\n\r\n", "a", "/", "x"},
        {"\r\nGET /http://a/ HTTP/1.1\nHost: h\r\n\n", "h", "/http://a/", ""},
    };
    struct http_scan scan;

    (void)state;
    http_scan_init(&scan, BODY_MAX);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct http_request request = scan_pieces(&scan, rows[i][0], 1, 0);

        assert_slice(request.headers[HEADER_HOST], rows[i][1]);
        assert_slice(request.path, rows[i][2]);
        assert_slice(request.query, rows[i][3]);
    }
    http_scan_done(&scan);
}

static void test_continue(void **state)
{
    static const char head[] =
        "PUT / HTTP/1.1\r\nHost: h\r\nExpect: 100-Continue\r\nContent-Length: 2\r\n\r\n";
    char text[sizeof head + 2];
    struct http_request request;
    struct http_scan scan;
    size_t size;

    (void)state;
    snprintf(text, sizeof text, "%sok", head);
    http_scan_init(&scan, BODY_MAX);
    assert_int_equal(http_scan_more(&scan, slice_of(text, 30), &request, &size), ERR_AGAIN);
    assert_false(http_scan_continues(&scan));
    assert_int_equal(http_scan_more(&scan, slice_of(text, strlen(head)), &request, &size),
                     ERR_AGAIN);
    assert_true(http_scan_continues(&scan));
    assert_false(http_scan_continues(&scan));
    assert_int_equal(http_scan_more(&scan, slice_of_text(text), &request, &size), 0);
    assert_slice(request.body, "ok");
    // Who sends the body at once is not told to.
    assert_int_equal(http_scan_more(&scan, slice_of(text, strlen(text) - 1), &request, &size),
                     ERR_AGAIN);
    assert_false(http_scan_continues(&scan));
    http_scan_done(&scan);
}

static void test_respond(void **state)
{
    struct http_response response = {
        .status = 404, .body = slice_of_text("none\n"), .keep_alive = true};
    struct buffer out = {0};

    (void)state;
    http_respond(&response, &out);
    assert_slice(buffer_slice(&out),
                 "HTTP/1.1 404 Not Found\r\nContent-Type: text/plain; charset=utf-8\r\n"
                 "Content-Length: 5\r\nCache-Control: no-store\r\n"
                 "X-Content-Type-Options: nosniff\r\nConnection: keep-alive\r\n\r\nnone\n");
    out.size = 0;
    response =
        (struct http_response){.status = 204, .headers = slice_of_text("A: b\r\n"), .head = true};
    http_respond(&response, &out);
    assert_slice(buffer_slice(&out),
                 "HTTP/1.1 204 No Content\r\nA: b\r\nCache-Control: no-store\r\n"
                 "X-Content-Type-Options: nosniff\r\nConnection: close\r\n\r\n");
    buffer_done(&out);
}

static void test_decode(void **state)
{
    static const struct {
        const char *text;
        const char *plain; // NULL: refused
        bool plus;
    } rows[] = {{"a%20b+c", "a b+c", false},   {"a%20b+c", "a b c", true},
                {"%C3%a9", "\xc3\xa9", false}, {"%", NULL, false},
                {"%2", NULL, false},           {"%2g", NULL, false},
                {"%g2", NULL, false},          {"", "", false}};
    struct buffer out = {0};

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        int err = http_decode(slice_of_text(rows[i].text), rows[i].plus, &out);

        assert_int_equal(err, rows[i].plain ? 0 : ERR_INVALID);
        if (rows[i].plain)
            assert_slice(buffer_slice(&out), rows[i].plain);
        out.size = 0;
    }
    buffer_done(&out);
}

static void test_basic(void **state)
{
    static const char *const wrong[] = {"",        "Basic",         "Basic ",
                                        "Basic !", "Basic YWRh",    "Bearer YWRhOmE6Yg==",
                                        "YWRhOmE", "BasicYWRhOmE6", "Basic  "};
    struct slice name, password;
    struct buffer decoded = {0};

    (void)state;
    assert_int_equal(
        http_read_basic(slice_of_text("bAsic YWRhOmE6Yg=="), &decoded, &name, &password), 0);
    assert_slice(name, "ada");
    assert_slice(password, "a:b");
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        decoded.size = 0;
        assert_int_equal(http_read_basic(slice_of_text(wrong[i]), &decoded, &name, &password),
                         ERR_INVALID);
    }
    buffer_done(&decoded);
}

static void test_host(void **state)
{
    static const char listed[] = "a.example.org,,db.example.org";
    static const char *const local[] = {
        "127.0.0.1", "10.0.0.1:80", "[::1]:7402", "LocalHost:1", "", "n1:80", "DB.example.org:80"};
    static const char *const others[] = {"example.org", "127.0.0.1.example.org:80", "localhost.org",
                                         "x.db.example.org", "org."};

    (void)state;
    for (size_t i = 0; i < sizeof local / sizeof local[0]; i++)
        assert_true(http_host_is_among(slice_of_text(local[i]), listed));
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
        assert_false(http_host_is_among(slice_of_text(others[i]), listed));
}

static void test_headers(void **state)
{
    static const char text[] =
        "GET / HTTP/1.1\r\nHost:h\r\nA:  b  c \r\nEmpty:\r\n\r\nNot: one\r\n";
    static const char *const wanted[][2] = {{"Host", "h"}, {"A", "b  c"}, {"Empty", ""}};
    struct slice name, value, token;
    struct http_request request;
    struct http_scan scan;
    size_t size;

    (void)state;
    http_scan_init(&scan, BODY_MAX);
    assert_int_equal(http_scan_more(&scan, slice_of_text(text), &request, &size), 0);
    for (int i = 0; i < 3; i++) {
        assert_true(http_next_header(&request.lines, &name, &value));
        assert_slice(name, wanted[i][0]);
        assert_slice(value, wanted[i][1]);
    }
    assert_false(http_next_header(&request.lines, &name, &value));
    http_scan_done(&scan);
    assert_int_equal(http_read_bearer(slice_of_text("bearer a.b "), &token), 0);
    assert_slice(token, "a.b");
    assert_int_equal(http_read_bearer(slice_of_text("Bearer"), &token), 0);
    assert_slice(token, "");
    assert_int_equal(http_read_bearer(slice_of_text("Basic a.b"), &token), ERR_INVALID);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_pieces),
        cmocka_unit_test(test_refused),
        cmocka_unit_test(test_continue),
        cmocka_unit_test(test_respond),
        cmocka_unit_test(test_decode),
        cmocka_unit_test(test_host),
        cmocka_unit_test(test_basic),
        cmocka_unit_test(test_headers),
        cmocka_unit_test(test_ambiguous_framing),
        cmocka_unit_test(test_targets),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
