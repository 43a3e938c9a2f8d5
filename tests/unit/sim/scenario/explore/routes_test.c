// SPDX-License-Identifier: Apache-2.0
// The explorer's responses, without a socket: origins, paths, limits and the lessons.
#include "sim/scenario/explore/routes.h"
#include "sim/scenario/explore/site.h"
#include "sim/scenario/story/scenario.h"

#include <jansson.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#define OWN "Host: 127.0.0.1:7000\r\n"

static struct buffer response;

// Returns the body of the response, which must have this status.
static const char *answer(int status, const char *line, const char *headers, const char *body)
{
    struct buffer in = {0};
    struct http_scan scan;
    struct http_request request;
    size_t size;

    buffer_add_format(&in, "%s HTTP/1.1\r\n%sContent-Length: %zu\r\n\r\n%s", line, headers,
                      strlen(body), body);
    http_scan_init(&scan, in.size);
    assert_int_equal(http_scan_more(&scan, buffer_slice(&in), &request, &size), 0);
    response.size = 0;
    routes_answer(&request, &response);
    buffer_add_u8(&response, 0);
    http_scan_done(&scan);
    buffer_done(&in);
    assert_int_equal(strtol((const char *)response.data + strlen("HTTP/1.1 "), NULL, 10), status);
    return strstr((const char *)response.data, "\r\n\r\n") + 4;
}

static void only_its_own_page_is_answered(void **state)
{
    (void)state;
    answer(200, "GET /", OWN, "");
    assert_non_null(strstr((const char *)response.data, "default-src 'none'; script-src 'self';"));
    answer(200, "POST /run", OWN "Origin: http://127.0.0.1:7000\r\n", "cluster\n");
    answer(403, "POST /run", OWN "Origin: http://127.0.0.1:7001\r\n", "cluster\n");
    answer(403, "POST /run", OWN "Origin: null\r\n", "cluster\n");
    answer(403, "POST /placement", OWN "Sec-Fetch-Site: cross-site\r\n", "");
    answer(403, "GET /", "Host: other.invalid:7000\r\n", "");
    answer(405, "GET /run", OWN, "cluster\n");
    answer(405, "GET /placement", OWN, "");
}

static void requests_name_no_files_or_options(void **state)
{
    static const char *const forms[] = {
        "",
        "trace=README.md",
        "nodes=41&shards=8&vnodes=8&replicas=3&theta=0",
        "nodes=4,5&shards=8&vnodes=8&replicas=3&theta=0",
        "nodes=4.5&shards=8&vnodes=8&replicas=3&theta=0",
        "nodes=4&shards=8&vnodes=8&replicas=3&theta=nan",
    };

    (void)state;
    answer(404, "GET /README.md", OWN, "");
    answer(404, "GET /../explore/page/page.js", OWN, "");
    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++)
        assert_non_null(strstr(answer(400, "POST /placement", OWN, forms[i]), "a number from"));
}

static void released_routes_are_answered(void **state)
{
    const char *form = "nodes=4&shards=8&vnodes=8&replicas=3&theta=0&seed=7";
    json_t *sample = json_loads(answer(200, "POST /placement", OWN, form), 0, NULL);
    json_t *lessons = json_loads(answer(200, "GET /lessons", OWN, ""), 0, NULL);

    (void)state;
    assert_true(json_array_size(json_object_get(sample, "rows")) > 0);
    assert_true(json_is_string(json_array_get(lessons, 6)));
    answer(200, "GET /page.html", OWN, "");
    json_decref(sample);
    json_decref(lessons);
}

static void maps_are_limited(void **state)
{
    static const char *const cases[][2] = {
        {"nodes=2", "nodes, a number from 3 to 8"},
        {"nodes=4&shards=6&vnodes=1&replicas=1&theta=0&changes=&key=", "power of two"},
        {"nodes=8&shards=8&vnodes=1&replicas=1&theta=0&changes=j&key=", "at most 8 nodes"},
        {"nodes=4&shards=8&vnodes=1&replicas=1&theta=0&changes=dd&key=", "16 shards"},
        {"nodes=4&shards=8&vnodes=1&replicas=1&theta=0&changes=x&key=", "j (join)"},
        {"nodes=4&shards=8&vnodes=1&replicas=1&theta=0&changes=bbbbbbbbbbbbbbbbb&key=",
         "16 changes"},
        {"nodes=4&shards=8&vnodes=1&replicas=1&theta=0&changes=&key=%", "percent-encoded"},
    };
    json_t *largest = json_loads(
        answer(200, "POST /map", OWN,
               "nodes=3&shards=2&vnodes=32&replicas=3&theta=2&changes=bjdjbdjdbjjb&key=%ff"),
        0, NULL);

    (void)state;
    assert_int_equal(json_integer_value(json_object_get(largest, "nodes")), 8);
    assert_int_equal(json_integer_value(json_object_get(largest, "shards")), 16);
    json_decref(largest);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        assert_non_null(strstr(answer(400, "POST /map", OWN, cases[i][0]), cases[i][1]));
}

static void runs_are_limited(void **state)
{
    static const char *const cases[][2] = {
        {"cluster\npass 7d\n", "line 2: the explorer shows at most 10 minutes"},
        {"cluster\nuntil settled within=11m\n", "10 minutes"},
        {"gossip nodes=1\npass 6m\npass 6m\n", "line 3: the explorer shows at most 10 minutes"},
        {"cluster shards=64\n", "32 shards"},
        {"cluster\nget key=1\nget key=2\nget key=3\nget key=4\nget key=5\nget key=6\nget key=7\n"
         "get key=8\nget key=9\n",
         "line 10: the explorer shows at most 8 keys"},
        {"cluster\nput value=%00 encoded\n", "line 2: in an encoded command"},
        {"cluster\nput value=5% encoded\n", "line 2: in an encoded command"},
        {"cluster\nput key=k\ndamage n1 key=k\n", "line 3: the explorer cannot show corrupt"},
        {"cluster\nput value=\xff\n", "UTF-8"},
        {"gossip\nput key=k\n", "line 2: no such command for a gossip pool: put"},
        {"gossip nodes=0\n", "at least one node"},
        {"cluster operations=0\n", "operations must be at least 1"},
        {"gossip\nuntil dead n6\n", "no such node: n6"},
        {"cluster\ngossip\n", "either a cluster or a gossip pool"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const char *why = answer(400, "POST /run", OWN, cases[i][0]);

        if (!strstr(why, cases[i][1]))
            fail_msg("%s: %s", cases[i][0], why);
    }
}

static void recording_changes_no_lesson(void **state)
{
    unsigned lessons = 0;

    (void)state;
    for (const struct site_file *file = site_files; file->name; file++) {
        const char *lesson = file->text;
        struct buffer plain = {0};
        json_t *recording;

        if (!site_file_is(file, ".txt"))
            continue;
        lessons += 1;
        recording = json_loads(answer(200, "POST /run", OWN, lesson), 0, NULL);
        assert_true(json_array_size(json_object_get(recording, "frames")) > 10);
        assert_true(scenario_run(slice_of_text(lesson), &plain));
        buffer_add_u8(&plain, 0);
        assert_string_equal(json_string_value(json_object_get(recording, "scenario")),
                            (const char *)plain.data);
        buffer_done(&plain);
        json_decref(recording);
    }
    assert_true(lessons >= 8);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_its_own_page_is_answered),
        cmocka_unit_test(requests_name_no_files_or_options),
        cmocka_unit_test(released_routes_are_answered),
        cmocka_unit_test(maps_are_limited),
        cmocka_unit_test(runs_are_limited),
        cmocka_unit_test(recording_changes_no_lesson),
    };
    int failed = cmocka_run_group_tests_name("explore routes", tests, NULL, NULL);

    buffer_done(&response);
    return failed;
}
