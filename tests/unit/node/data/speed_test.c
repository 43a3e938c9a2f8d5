// SPDX-License-Identifier: Apache-2.0
#include "base/rng.h"
#include "node/data/speed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { MS = 1000, SECOND = 1000000 };

// One answer each millisecond. Returns the time afterwards.
static uint64_t answer(struct speed *speed, uint64_t now_us, uint64_t took_us, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        speed_measure(speed, now_us += MS, took_us);
    return now_us;
}

static void a_late_first_answer_is_not_believed(void **state)
{
    struct speed speed = {0};
    uint64_t now_us = answer(&speed, SECOND, 80 * MS, 1);

    (void)state;
    assert_int_equal(speed_expected_us(&speed, now_us), 0);
    now_us = answer(&speed, now_us, 80 * MS, 4);
    assert_int_equal(speed_expected_us(&speed, now_us), 80 * MS);
    now_us = answer(&speed, now_us, 200, 1);
    assert_int_equal(speed_expected_us(&speed, now_us), 200);
}

static void noise_moves_no_load(void **state)
{
    struct speed speed = {0};
    uint64_t now_us = answer(&speed, SECOND, 200, 1);
    struct rng rng;

    (void)state;
    rng_init(&rng, 1);
    for (int i = 0; i < 100000; i++) {
        now_us = answer(&speed, now_us, 200 + rng_below(&rng, i % 2 ? 50 * MS : 4 * MS), 1);
        assert_true(speed_is_near(speed_expected_us(&speed, now_us), 100));
    }
}

static void a_standing_queue_is_avoided_and_tried_again(void **state)
{
    struct speed speed = {0};
    uint64_t now_us = answer(&speed, SECOND, 200, 100);

    (void)state;
    now_us = answer(&speed, now_us, 20 * MS, 101);
    assert_int_equal(speed_expected_us(&speed, now_us + 500 * MS), 20 * MS);
    assert_int_equal(speed_expected_us(&speed, now_us + 700 * MS), 200);
    assert_int_equal(speed_round_trip_us(&speed), 200);
}

static void a_longer_route_is_learned(void **state)
{
    struct speed speed = {0};

    (void)state;
    (void)answer(&speed, answer(&speed, SECOND, 200, 100), 30 * MS, 61000);
    assert_int_equal(speed_round_trip_us(&speed), 30 * MS);
}

static void silence_counts_only_after_a_question(void **state)
{
    struct speed speed = {0};
    uint64_t now_us = answer(&speed, SECOND, 200, 1) + 10 * SECOND;

    (void)state;
    assert_int_equal(speed_expected_us(&speed, now_us), 200);
    speed_asked(&speed, now_us);
    speed_asked(&speed, now_us + 4 * MS);
    assert_int_equal(speed_expected_us(&speed, now_us + 4 * MS), 200);
    assert_int_equal(speed_expected_us(&speed, now_us + 6 * MS), 6 * MS);
    speed_heard(&speed);
    assert_int_equal(speed_expected_us(&speed, now_us + 6 * MS), 200);
    speed_doubt(&speed);
    assert_false(speed_is_near(speed_expected_us(&speed, now_us), 250 * MS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_late_first_answer_is_not_believed),
        cmocka_unit_test(noise_moves_no_load),
        cmocka_unit_test(a_standing_queue_is_avoided_and_tried_again),
        cmocka_unit_test(a_longer_route_is_learned),
        cmocka_unit_test(silence_counts_only_after_a_question),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
