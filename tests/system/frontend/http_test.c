// SPDX-License-Identifier: Apache-2.0
//
// Keys over HTTP, as curl and programs in other languages use them; and clients that send half
// requests, endless ones, or nothing on thousands of connections, beside one that must not notice.

#include "tests/lib/brief.h"
#include "tests/lib/cluster.h"
#include "tests/lib/http.h"
#include "tests/lib/raw.h"
#include "tests/lib/wait.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

enum { IDLE = 2000, VALUE_MAX = 1 << 20 };

static const char *const settings[] = {"--http",          "127.0.0.1:0", "--value-max", "1M",
                                       "--stall-timeout", "1s",          NULL};

static void ask(struct cluster *cluster, uint32_t node, struct http_answer *out, const char *format,
                ...) __attribute__((format(printf, 4, 5)));

static void ask(struct cluster *cluster, uint32_t node, struct http_answer *out, const char *format,
                ...)
{
    char text[2048];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    http_ask(cluster->nodes[node].http, slice_of_text(text), out);
}

static void assert_answer(struct http_answer *answer, int status, const char *body)
{
    if (answer->status != status || (body && !slice_is(answer->body, body)))
        fail_msg("%d: %.*s", answer->status, (int)answer->body.size, (char *)answer->body.data);
    http_answer_done(answer);
}

static void keys_are_the_same_everywhere(void **state)
{
    struct cluster *cluster = *state;
    struct http_answer answer;
    struct quorate_client *client;
    char context[200];

    client = cluster_node_client(cluster, 2);
    ask(cluster, 0, &answer, "GET /kv/web/a%%20key HTTP/1.1\r\nHost: localhost\r\n\r\n");
    assert_answer(&answer, 404, NULL);
    ask(cluster, 0, &answer,
        "PUT /kv/web/a%%20key?w=3 HTTP/1.1\r\nHost: localhost\r\nContent-Length: 3\r\n\r\none");
    assert_answer(&answer, 204, "");
    ask(cluster, 1, &answer, "GET /kv/web/a%%20key HTTP/1.1\r\nHost: localhost\r\n\r\n");
    snprintf(context, sizeof context, "%.*s",
             (int)http_answer_header(&answer, "Quorate-Context").size,
             (char *)http_answer_header(&answer, "Quorate-Context").data);
    assert_answer(&answer, 200, "one");
    // Somebody else writes beside it; who has not seen that leaves it there.
    assert_int_equal(
        quorate_put(client, quorate_key("web", "a key"), quorate_text("two"), NULL, NULL), 0);
    ask(cluster, 1, &answer,
        "PUT /kv/web/a%%20key HTTP/1.1\r\nHost: localhost\r\nQuorate-Context: %s\r\n"
        "Transfer-Encoding: chunked\r\n\r\n4\r\nthre\r\n1\r\ne\r\n0\r\n\r\n",
        context);
    assert_answer(&answer, 204, "");
    ask(cluster, 0, &answer, "GET /kv/web/a%%20key HTTP/1.1\r\nHost: localhost\r\n\r\n");
    assert_non_null(memmem(answer.body.data, answer.body.size, "\"value\":\"two\"", 13));
    assert_non_null(memmem(answer.body.data, answer.body.size, "\"value\":\"three\"", 15));
    assert_answer(&answer, 300, NULL);
    ask(cluster, 2, &answer, "DELETE /kv/web/a%%20key HTTP/1.1\r\nHost: localhost\r\n\r\n");
    assert_answer(&answer, 204, "");
    ask(cluster, 0, &answer, "GET /kv/web/a%%20key HTTP/1.1\r\nHost: localhost\r\n\r\n");
    assert_answer(&answer, 404, NULL);
    quorate_close(client);
}

static void a_connection_answers_in_order(void **state)
{
    static const char requests[] =
        "PUT /kv/web/k HTTP/1.1\r\nHost: h.x\r\nContent-Length: 1\r\n\r\nx"
        "GET /kv/web/k HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n"
        "GET /nothing HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n"
        "GET /healthz HTTP/1.0\r\n\r\n";
    static const int statuses[] = {403, 404, 404, 200};
    struct cluster *cluster = *state;
    struct buffer rest = {0};
    struct http_answer answer;
    int fd;

    fd = raw_connect(cluster->nodes[0].http);
    // In two pieces, cut within a header.
    assert_true(raw_send(fd, slice_of(requests, 82), 1000));
    wait_ms(50);
    assert_true(raw_send(fd, slice_of(requests + 82, sizeof requests - 83), 1000));
    for (size_t i = 0; i < sizeof statuses / sizeof statuses[0]; i++) {
        http_read(fd, &rest, &answer);
        assert_answer(&answer, statuses[i], NULL);
    }
    assert_true(raw_closes(fd, 5000)); // HTTP/1.0
    close(fd);
    buffer_done(&rest);
}

// Sends the head and then bytes for ever; the status that ends it.
static int endless(struct cluster *cluster, const char *head, const char *more)
{
    struct buffer rest = {0};
    struct http_answer answer;
    int fd = raw_connect(cluster->nodes[0].http);
    int status;

    raw_send(fd, slice_of_text(head), 1000);
    for (int i = 0; i < 4 * VALUE_MAX && raw_send(fd, slice_of_text(more), 100); i += 100)
        if (raw_read(fd, &rest, 1, 0))
            break;
    http_read(fd, &rest, &answer);
    status = answer.status;
    http_answer_done(&answer);
    buffer_done(&rest);
    close(fd);
    return status;
}

static void nobody_is_disturbed(void **state)
{
    static const char more[] =
        "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
        "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa";
    static const char chunks[] =
        "2\r\naa\r\n2\r\naa\r\n2\r\naa\r\n2\r\naa\r\n2\r\naa\r\n2\r\naa\r\n"
        "2\r\naa\r\n2\r\naa\r\n2\r\naa\r\n2\r\naa\r\n2\r\naa\r\n2\r\naa\r\n";
    struct cluster *cluster = *state;
    struct quorate_client *client;
    struct http_answer answer;
    int *idle = calloc(IDLE, sizeof *idle);
    int slow;

    client = cluster_node_client(cluster, 0);
    assert_int_equal(endless(cluster, "GET / HTTP/1.1\r\nHost: localhost\r\nX: ", more), 431);
    assert_int_equal(
        endless(cluster, "PUT /kv/a/b HTTP/1.1\r\nContent-Length: 99999999\r\n\r\n", ""), 413);
    assert_int_equal(
        endless(cluster, "PUT /kv/a/b HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n", chunks),
        413);
    slow = raw_connect(cluster->nodes[0].http);
    assert_true(raw_send(slow, slice_of_text("GET / HTT"), 1000));
    for (int i = 0; i < IDLE; i++) {
        idle[i] = raw_connect(cluster->nodes[0].http);
        assert_true(idle[i] >= 0);
        if (i % 100 == 0)
            assert_int_equal(brief_replace(client, "honest", "value", 0), 0);
    }
    ask(cluster, 0, &answer, "GET /kv/web/none HTTP/1.1\r\nHost: localhost\r\n\r\n");
    assert_answer(&answer, 404, NULL);
    assert_true(raw_closes(slow, 10000));
    assert_true(process_descriptors(cluster->nodes[0].process.pid) < 1400);
    for (int i = 0; i < IDLE; i++)
        close(idle[i]);
    close(slow);
    free(idle);
    quorate_close(client);
}

// In a bucket of types POST adds, and others see it.
static void counters_count(void **state)
{
    struct cluster *cluster = *state;
    struct quorate_key tags = quorate_key("$redis.0", "tags");
    struct quorate_client *client;
    struct http_answer answer;

    client = cluster_node_client(cluster, 2);
    ask(cluster, 0, &answer, "POST /kv/$redis.0/hits?add=-5 HTTP/1.1\r\nHost: localhost\r\n\r\n");
    assert_answer(&answer, 200, "-5\n");
    ask(cluster, 1, &answer, "POST /kv/$redis.0/hits HTTP/1.1\r\nHost: localhost\r\n\r\n");
    assert_answer(&answer, 200, "-4\n");
    ask(cluster, 2, &answer, "GET /kv/$redis.0/hits HTTP/1.1\r\nHost: localhost\r\n\r\n");
    assert_answer(&answer, 200, "-4");
    assert_int_equal(quorate_set_add(client, tags, quorate_text("red"), NULL, NULL), 0);
    ask(cluster, 0, &answer, "GET /kv/$redis.0/tags HTTP/1.1\r\nHost: localhost\r\n\r\n");
    assert_answer(&answer, 409, NULL);
    quorate_close(client);
}

#define HEAD(line) line " HTTP/1.1\r\nHost: localhost:1\r\n"
#define ADD        HEAD("POST /kv/$redis.0/n")

static void semantics_follow_rfc_9110(void **state)
{
    static const struct {
        const char *head;
        int status;
        const char *header, *value;
    } rows[] = {
        {ADD "Origin: http://other\r\nSec-Fetch-Site: cross-site\r\n", 403, NULL, NULL},
        {ADD "Origin: http://localhost:2\r\nSec-Fetch-Site: same-site\r\n", 403, NULL, NULL},
        {ADD "Origin: http://localhost:2\r\n", 403, NULL, NULL},
        {ADD "Origin: null\r\n", 403, NULL, NULL},
        {HEAD("GET /kv/$redis.0/n") "Sec-Fetch-Site: cross-site\r\n", 404, NULL, NULL},
        {ADD "Origin: http://localhost:1\r\n", 200, NULL, NULL},
        {ADD "Origin: https://proxy\r\nSec-Fetch-Site: same-origin\r\n", 200, NULL, NULL},
        {HEAD("PUT /kv/a/b") "Content-Range: bytes 0-0/2\r\n", 400, NULL, NULL},
        {HEAD("DELETE /kv/a/b") "If-Match:\r\n", 400, NULL, NULL},
        {HEAD("PUT /kv/a/b") "If-None-Match: \r\n", 400, NULL, NULL},
        {HEAD("PUT /kv/a/b") "If-Match: \"AA\"\r\nIf-Match: *\r\n", 400, NULL, NULL},
        {HEAD("GET /kv/a/b"), 404, NULL, NULL},
        {HEAD("PATCH /kv/a/b"), 405, "Allow", "GET, HEAD, PUT, DELETE"},
        {HEAD("PATCH /kv/$redis.0/b"), 405, "Allow", "GET, HEAD, PUT, POST, DELETE"},
        {HEAD("PUT /metrics"), 405, "Allow", "GET, HEAD"},
        {HEAD("PUT /"), 405, "Allow", "GET, HEAD, POST"},
        {HEAD("GET http://localhost/healthz"), 200, NULL, NULL},
        {HEAD("GET http://other.example/healthz"), 403, NULL, NULL},
        {"GET /healthz HTTP/1.0\r\nConnection: keep-alive\r\n", 200, "Connection", "keep-alive"},
    };
    struct cluster *cluster = *state;
    struct http_answer answer;
    int failures = 0;

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        ask(cluster, 0, &answer, "%s\r\n", rows[i].head);
        if (answer.status != rows[i].status ||
            http_answer_header(&answer, "Date").size != strlen("Thu, 01 Jan 1970 00:00:00 GMT") ||
            (rows[i].header &&
             !slice_is(http_answer_header(&answer, rows[i].header), rows[i].value))) {
            print_error("%s\n%.*s", rows[i].head, (int)answer.head.size, (char *)answer.head.data);
            failures++;
        }
        http_answer_done(&answer);
    }
    assert_int_equal(failures, 0);
}

static int group_setup(void **state)
{
    cluster_setup(state);
    cluster_start(*state, &(struct cluster_options){.settings = settings});
    return 0;
}

static void nodes_end_well(void **state)
{
    cluster_pass(*state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(keys_are_the_same_everywhere),
        cmocka_unit_test(counters_count),
        cmocka_unit_test(semantics_follow_rfc_9110),
        cmocka_unit_test(a_connection_answers_in_order),
        cmocka_unit_test(nobody_is_disturbed),
        cmocka_unit_test(nodes_end_well),
    };

    return cmocka_run_group_tests(tests, group_setup, cluster_teardown);
}
