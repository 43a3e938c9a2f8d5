// SPDX-License-Identifier: Apache-2.0
// The records of one node: periods, limits, the slow log and the history. report_top_test.c checks
// the accuracy of the sketch.
#include "base/check.h"
#include "node/data/group.h"
#include "node/data/status.h"
#include "node/observe/slow_log.h"
#include "node/observe/traffic.h"
#include "node/observe/trend.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { SHARDS = 16, SECOND_US = 1000000 };

struct fixture {
    struct traffic load;
    struct slow_log slow;
    struct arena arena;
};

static int set_up(void **state)
{
    struct fixture *fixture = memory_new(sizeof *fixture);

    traffic_init(&fixture->load, 1, 0);
    traffic_reshard(&fixture->load, SHARDS, 0);
    *state = fixture;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *fixture = *state;

    traffic_done(&fixture->load);
    slow_log_done(&fixture->slow);
    arena_done(&fixture->arena);
    free(fixture);
    return 0;
}

static uint32_t count(struct traffic *load, const char *bucket, struct slice name, bool writes)
{
    struct key key;

    assert_int_equal(key_make(7, load->shard_count, slice_of_text(bucket), name, &key), 0);
    traffic_count_key(load, &key, writes);
    traffic_count_source(load, key.bucket, NULL, (struct slice){0}, (uint32_t[]){!writes, writes});
    return key.shard;
}

static struct load_report report(struct fixture *fixture, uint64_t now_us)
{
    struct load_report out = {0};

    traffic_tick(&fixture->load, now_us);
    traffic_report(&fixture->load, now_us, &fixture->arena, &out);
    return out;
}

static void a_request_is_reported_for_two_periods(void **state)
{
    struct fixture *fixture = *state;
    uint32_t shard = count(&fixture->load, "b", slice_of_text("k"), true);
    struct load_report out = report(fixture, TRAFFIC_PERIOD_US);

    assert_int_equal(out.counts[HOT_KEYS], 1);
    assert_int_equal(out.items[HOT_KEYS][0].shard, shard);
    count(&fixture->load, "b", slice_of_text("k"), false);
    out = report(fixture, 2 * TRAFFIC_PERIOD_US - 1000);
    assert_int_equal(out.window_ms, 19999);
    assert_int_equal(out.items[HOT_KEYS][0].writes, 1);
    assert_int_equal(out.items[HOT_BUCKETS][0].reads, 1);
    assert_int_equal(bytes_u32(out.shards.data + shard * SHARD_LOAD_SIZE + 4), 1);
    out = report(fixture, 2 * TRAFFIC_PERIOD_US);
    assert_int_equal(out.window_ms, 10000);
    assert_int_equal(out.items[HOT_KEYS][0].writes, 0);
    assert_int_equal(out.items[HOT_KEYS][0].reads, 1);
    out = report(fixture, 3 * TRAFFIC_PERIOD_US);
    assert_int_equal(out.counts[HOT_KEYS] + out.counts[HOT_BUCKETS], 0);
    count(&fixture->load, "b", slice_of_text("k"), false);
    assert_int_equal(report(fixture, 3 * TRAFFIC_PERIOD_US).items[HOT_BUCKETS][0].reads, 1);
}

static void a_doubling_starts_the_report_afresh(void **state)
{
    struct fixture *fixture = *state;
    struct load_report out;

    count(&fixture->load, "b", slice_of_text("k"), true);
    traffic_reshard(&fixture->load, 2 * SHARDS, SECOND_US);
    out = report(fixture, 3 * SECOND_US);
    assert_int_equal(out.window_ms, 2000);
    assert_int_equal(out.counts[HOT_KEYS], 0);
    assert_int_equal(out.shards.size, 2 * SHARDS * SHARD_LOAD_SIZE);
}

static void the_fields_of_a_hash_count_as_its_key(void **state)
{
    struct fixture *fixture = *state;
    struct load_report out;

    for (int i = 0; i < 2; i++) {
        struct buffer key = {0};

        group_encode(slice_of_text("cart"), slice_of_text(i ? "hx" : "hy"), &key);
        count(&fixture->load, "$redis.0", buffer_slice(&key), true);
        buffer_done(&key);
    }
    out = report(fixture, 1);
    assert_int_equal(out.counts[HOT_KEYS], 1);
    assert_true(slice_is(out.items[HOT_KEYS][0].names[1], "cart"));
    assert_int_equal(out.items[HOT_KEYS][0].writes, 2);
}

static void clients_differ_by_connection_and_user(void **state)
{
    static const struct requester requesters[] = {{1, "redis", "10.0.0.1", 1},
                                                  {2, "http", "[::1]", 2}};
    static const char *const users[] = {"", "ann", "bob"};
    struct fixture *fixture = *state;
    struct load_report out;

    for (uint32_t i = 0; i < 12; i++)
        traffic_count_source(&fixture->load, slice_of_text("b"), &requesters[i / 3 % 2],
                             slice_of_text(users[i % 3]), (uint32_t[]){i + 1, 0});
    out = report(fixture, 1);
    assert_int_equal(out.counts[HOT_CLIENTS], 6);
    assert_true(slice_is(out.items[HOT_CLIENTS][0].names[0], "http"));
    assert_true(slice_is(out.items[HOT_CLIENTS][0].names[1], "[::1]"));
    assert_true(slice_is(out.items[HOT_CLIENTS][0].names[2], "bob"));
    assert_int_equal(out.items[HOT_CLIENTS][0].reads, 6 + 12);
}

static void buckets_beyond_the_limit_share_a_total(void **state)
{
    enum { BUCKETS = 5000 };
    struct fixture *fixture = *state;
    const struct bucket_totals *totals = &fixture->load.totals;
    char name[16];

    for (int i = 0; i < 2 * BUCKETS; i++) {
        snprintf(name, sizeof name, "b%d", i % BUCKETS);
        count(&fixture->load, name, slice_of_text("k"), false);
    }
    assert_int_equal(totals->count, TRAFFIC_BUCKETS_MAX);
    assert_int_equal(totals->named[0].counts[0], 2);
    assert_int_equal(totals->others.counts[0], 2 * (BUCKETS - TRAFFIC_BUCKETS_MAX));
    assert_int_equal(report(fixture, 1).counts[HOT_BUCKETS], HOT_ITEMS_MAX);
}

static void the_slow_log_keeps_the_newest(void **state)
{
    static const struct requester requester = {1, "redis", "10.0.0.1", 50000};
    struct fixture *fixture = *state;
    struct slow_report out;
    char key[16];

    for (int i = 0; i < SLOW_REQUESTS_MAX + 2; i++) {
        struct slow_request request = {.key = slice_of(key, (size_t)sprintf(key, "k%d", i))};
        struct kept_requester *kept = slow_log_add(&fixture->slow, &request);

        if (i <= SLOW_REQUESTS_MAX)
            requester_keep(kept, &requester, slice_of_text("ann"));
    }
    slow_log_report(&fixture->slow, &fixture->arena, &out);
    assert_int_equal(out.count, SLOW_REQUESTS_MAX);
    assert_true(slice_is(out.requests[0].key, "k129") && out.requests[0].id == 129);
    assert_int_equal(out.requests[0].user.size, 0);
    assert_true(slice_is(out.requests[1].user, "ann") && out.requests[1].port == 50000);
    assert_true(slice_is(out.requests[SLOW_REQUESTS_MAX - 1].key, "k2"));
    slow_log_reset(&fixture->slow);
    slow_log_add(&fixture->slow, &(struct slow_request){0});
    slow_log_report(&fixture->slow, &fixture->arena, &out);
    assert_true(out.count == 1 && out.requests[0].id == 130);
}

static void under_overload_the_slow_log_takes_few_and_the_worst(void **state)
{
    struct slow_log *log = &((struct fixture *)*state)->slow;
    uint32_t wanted = 0;

    for (uint64_t i = 0; i < 1000; i++)
        wanted += slow_log_wants(log, SECOND_US + i, 1000);
    assert_int_equal(wanted, SLOW_PER_SECOND);
    assert_false(slow_log_wants(log, SECOND_US + 1000, 1999));
    assert_true(slow_log_wants(log, SECOND_US + 1000, 2000));
    assert_true(slow_log_wants(log, 2 * SECOND_US, 1000));
    assert_int_equal(log->total, 1003);
}

static void the_history_has_a_point_for_every_step(void **state)
{
    struct fixture *fixture = *state;
    struct trend history = {0};
    struct load_report out;

    trend_add(&history, SECOND_US, &(struct status){.client_requests = 900});
    trend_add(&history, 6 * SECOND_US, &(struct status){.client_requests = 1400, .repair_owed = 3});
    trend_add(&history, 16 * SECOND_US,
              &(struct status){.client_requests = 1500, .repair_backlog = 4});
    trend_report(&history, &fixture->arena, &out);
    assert_int_equal(out.history_count, 3);
    assert_true(out.history[0].requests_per_s == 10 && out.history[0].repair_owed == 4);
    assert_int_equal(out.history[1].requests_per_s, 10);
    assert_true(out.history[2].requests_per_s == 100 && out.history[2].repair_owed == 0);
    trend_add(&history, (uint64_t)3600 * SECOND_US, &(struct status){.client_requests = 1500});
    trend_report(&history, &fixture->arena, &out);
    assert_int_equal(out.history_count, HISTORY_POINTS);
    assert_int_equal(out.history[HISTORY_POINTS - 1].requests_per_s, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_request_is_reported_for_two_periods),
        TEST(a_doubling_starts_the_report_afresh),
        TEST(the_fields_of_a_hash_count_as_its_key),
        TEST(clients_differ_by_connection_and_user),
        TEST(buckets_beyond_the_limit_share_a_total),
        TEST(the_slow_log_keeps_the_newest),
        TEST(under_overload_the_slow_log_takes_few_and_the_worst),
        TEST(the_history_has_a_point_for_every_step),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
