// SPDX-License-Identifier: Apache-2.0
// The metrics of several processes as one valid Prometheus text.
#include "node/http/metrics.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define HEAD(name) "# HELP " name " text\n# TYPE " name " gauge\n"
#define UP                                                                                         \
    "# HELP quorate_process_up 1 while this process of the node is serving\n"                      \
    "# TYPE quorate_process_up gauge\n"
#define BUCKETS "quorate_bucket_requests_total"

// NULL stands for a process that is down and has left an old text behind.
static void assert_merged(const char *first, const char *second, bool with_buckets,
                          const char *wanted)
{
    struct process_metrics processes[] = {{.is_up = first}, {.is_up = second}};
    struct buffer out = {0};

    buffer_add_format(&processes[0].text, "%s", first ? first : HEAD("old") "old 1\n");
    buffer_add_format(&processes[1].text, "%s", second);
    metrics_merge(processes, 2, with_buckets, &out);
    buffer_add_u8(&out, 0);
    assert_string_equal(out.data, wanted);
    buffer_done(&processes[0].text);
    buffer_done(&processes[1].text);
    buffer_done(&out);
}

// clang-format off
#define BOTH_UP UP "quorate_process_up{process=\"1\"} 1\nquorate_process_up{process=\"2\"} 1\n"

static void test_samples_of_a_metric_are_adjacent(void **state)
{
    (void)state;
    assert_merged(HEAD("a") "a 1\n" HEAD("h") "h_bucket{le=\"{ 1\"} 2\nh_sum 3\n",
                  HEAD("only") "only 7\n" HEAD("a") "a 4\n" HEAD("h") "h_sum 5\n", true,
                  BOTH_UP
                  HEAD("a") "a{process=\"1\"} 1\na{process=\"2\"} 4\n"
                  HEAD("h") "h_bucket{process=\"1\",le=\"{ 1\"} 2\n"
                            "h_sum{process=\"1\"} 3\nh_sum{process=\"2\"} 5\n"
                  HEAD("only") "only{process=\"2\"} 7\n");
}

static void test_old_and_cut_texts_are_left_out(void **state)
{
    (void)state;
    assert_merged(NULL, HEAD("a") "a 1\na{x=\"", true,
                  UP "quorate_process_up{process=\"1\"} 0\nquorate_process_up{process=\"2\"} 1\n"
                  HEAD("a") "a{process=\"2\"} 1\n");
}

static void test_bucket_names_need_permission(void **state)
{
    static const char text[] = HEAD(BUCKETS) BUCKETS "{bucket=\"b\"} 1\n";

    (void)state;
    assert_merged(text, text, false, BOTH_UP);
    assert_merged("", text, true, BOTH_UP HEAD(BUCKETS) BUCKETS "{process=\"2\",bucket=\"b\"} 1\n");
}
// clang-format on

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_samples_of_a_metric_are_adjacent),
        cmocka_unit_test(test_old_and_cut_texts_are_left_out),
        cmocka_unit_test(test_bucket_names_need_permission),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
