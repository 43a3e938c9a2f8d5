// SPDX-License-Identifier: Apache-2.0
// When a request is hedged, and how many may be.
#include "node/core/runtime/hedge.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { SAMPLES = 1000 };

// 96 answers in a hundred take 1 ms, the others 40 ms.
static void answers_measure(struct hedge *hedge)
{
    for (int i = 0; i < SAMPLES; i++)
        hedge_measure(hedge, i % 100 < 96 ? 1000 : 40000);
    hedge_renew(hedge);
}

static void the_delay_follows_what_peers_take(void **state)
{
    struct hedge reads = {0};
    struct hedge writes = {0};

    (void)state;
    hedge_init(&reads, HEDGE_OF_READS, 100);
    hedge_init(&writes, HEDGE_OF_WRITES, HEDGE_WRITE_US_MIN);
    assert_in_range(reads.delay_us, 5000, 20000); // a guess
    answers_measure(&reads);
    answers_measure(&writes);
    assert_in_range(reads.delay_us, 1000, 1100);
    assert_in_range(writes.delay_us, 80000, 84000);
}

static void a_delay_has_a_least(void **state)
{
    struct hedge reads = {0};

    (void)state;
    hedge_init(&reads, HEDGE_OF_READS, 1000000);
    answers_measure(&reads);
    assert_int_equal(reads.delay_us, 1000000);
}

static void slow_answers_delay_a_read_hedge_by_at_most_100_ms(void **state)
{
    struct hedge reads = {0};

    (void)state;
    hedge_init(&reads, HEDGE_OF_READS, 0);
    for (int i = 0; i < SAMPLES; i++)
        hedge_measure(&reads, 900000);
    answers_measure(&reads);
    assert_int_equal(reads.delay_us, 100000);
    assert_in_range(reads.usual_us, 900000, 950000);
}

static void one_read_in_twenty_earns_a_hedge(void **state)
{
    struct hedge reads = {0};
    int paid = 0;

    (void)state;
    hedge_init(&reads, HEDGE_OF_READS, 0);
    assert_false(hedge_is_earned(&reads));
    for (int i = 0; i < SAMPLES; i++) {
        hedge_earn(&reads);
        if (!hedge_is_earned(&reads))
            continue;
        hedge_pay(&reads);
        paid += 1;
    }
    assert_int_equal(paid, SAMPLES / 20);
}

static void what_is_earned_is_bounded(void **state)
{
    struct hedge reads = {0};
    int paid = 0;

    (void)state;
    hedge_init(&reads, HEDGE_OF_READS, 0);
    for (int i = 0; i < 100 * SAMPLES; i++)
        hedge_earn(&reads);
    for (; hedge_is_earned(&reads); paid++)
        hedge_pay(&reads);
    assert_int_equal(paid, 32);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_delay_follows_what_peers_take),
        cmocka_unit_test(a_delay_has_a_least),
        cmocka_unit_test(slow_answers_delay_a_read_hedge_by_at_most_100_ms),
        cmocka_unit_test(one_read_in_twenty_earns_a_hedge),
        cmocka_unit_test(what_is_earned_is_bounded),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
