// SPDX-License-Identifier: Apache-2.0
//
// Three real nodes, one of which lives an hour ahead: what the others wrote with a time to live
// stays on all three, and what is written through it lasts as long as it should. libfaketime gives
// the node its clock.

#include "base/err.h"
#include "tests/lib/brief.h"
#include "tests/lib/cluster.h"
#include "tests/lib/wait.h"

#include <glob.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

enum { WRONG = 2, TTL_MS = 600000, SLACK_MS = 10000, SWEPT_MS = 3000 };

// The library for programs with threads, wherever the machine has it; "": nowhere.
static const char *faketime_path(void)
{
    static char path[256];
    glob_t found;

    if (glob("/usr/lib/*/faketime/libfaketimeMT.so.1", 0, NULL, &found) == 0)
        snprintf(path, sizeof path, "%s", found.gl_pathv[0]);
    globfree(&found);
    return path;
}

static void start_ahead(struct cluster *cluster, uint32_t node)
{
    setenv("LD_PRELOAD", faketime_path(), 1);
    setenv("FAKETIME", "+3600s", 1);
    setenv("FAKETIME_DONT_FAKE_MONOTONIC", "1", 1);
    cluster_node_start(cluster, node);
    unsetenv("LD_PRELOAD");
    unsetenv("FAKETIME");
    unsetenv("FAKETIME_DONT_FAKE_MONOTONIC");
}

static void put_expiring(struct quorate_client *client, const char *key)
{
    const struct quorate_put_options options = {.w = 3, .ttl_ms = TTL_MS};
    struct quorate_result *result;

    assert_int_equal(
        quorate_put(client, brief_key(key), (struct quorate_bytes){"value", 5}, &options, &result),
        0);
    quorate_result_free(result);
}

static void expect_in_time(struct quorate_client *client, const char *key, time_t began)
{
    const struct quorate_get_options options = {.r = 1};
    struct quorate_result *result;

    assert_int_equal(quorate_get(client, brief_key(key), &options, &result), 0);
    assert_int_equal(result->value_count, 1);
    assert_in_range(result->values[0].expires_ms, (uint64_t)began * 1000 + TTL_MS - SLACK_MS,
                    (uint64_t)time(NULL) * 1000 + TTL_MS + SLACK_MS);
    quorate_result_free(result);
}

// It is asked for its clock as soon as a link stands, and asks in its turn. Of two clocks neither
// can be called wrong: a time to live then begins by the later one.
static bool knows_to_be_ahead(void *context)
{
    struct quorate_result *result = cluster_node_status(context, WRONG);
    const struct quorate_status *status = result->status;
    bool knows = strcmp(status->clock_by, "members") == 0 && status->clocks_known == 3 &&
                 status->clock_ahead_ms > 3600000 - SLACK_MS &&
                 status->clock_ahead_ms < 3600000 + SLACK_MS;

    quorate_result_free(result);
    return knows;
}

static void one_clock_of_three(void **state)
{
    struct cluster *cluster = *state;
    struct quorate_client *right, *wrong;

    if (!faketime_path()[0]) {
        printf("skipped: libfaketime is not installed\n");
        cluster->passed = true;
        skip();
    }
    cluster_start(cluster, &(struct cluster_options){0});
    right = cluster_node_client(cluster, 0);
    time_t began = time(NULL);
    put_expiring(right, "before");
    cluster_node_stop(cluster, WRONG);
    start_ahead(cluster, WRONG);
    cluster_wait_ready(cluster);
    assert_true(wait_until(knows_to_be_ahead, cluster, CLUSTER_WAIT_MS));
    wrong = cluster_node_client(cluster, WRONG);
    put_expiring(wrong, "through");
    wait_ms(SWEPT_MS); // in which it would drop what has expired
    expect_in_time(wrong, "before", began);
    expect_in_time(right, "through", began);
    assert_true(brief_get_is(right, "before", 3, "value"));
    assert_true(brief_get_is(wrong, "through", 3, "value"));
    assert_true(cluster_node_said(cluster, WRONG, "ahead of the median of the members' clocks"));
    assert_false(cluster_node_said(cluster, 0, "the median of the members' clocks"));
    quorate_close(right);
    quorate_close(wrong);
    cluster_pass(cluster);
}

int main(void)
{
    const struct CMUnitTest tests[] = {CLUSTER_TEST(one_clock_of_three)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
