// SPDX-License-Identifier: Apache-2.0
// The judge of counters and sets: one planted violation each, and what only looks like it.
#include "sim/faults/checker/counted.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define DONE(how, from, to)                                                                        \
    {                                                                                              \
        .method = COUNTED_##how, .outcome = HISTORY_ACKNOWLEDGED, .began = from, .ended = to,      \
        .firm = true                                                                               \
    }

static const struct counted_op late_read = {.began = 100, .firm = true};

static void expect(const struct counter *counter, int64_t total, enum verdict_kind kind,
                   uint64_t findings)
{
    struct verdict verdict = {0};

    counter_judge(counter, total, &late_read, &verdict);
    assert_int_equal(verdict.counts[kind], findings);
    assert_int_equal(verdict_count(&verdict), findings);
    verdict_done(&verdict);
}

static void counters(void **state)
{
    struct counter plain = {
        .ops = {DONE(ADD, 1, 2), DONE(ADD, 3, 4), DONE(ADD, 5, 6)}, .count = 3, .plain = true};

    (void)state;
    expect(&plain, 0x15, VERDICT_COUNTED, 0);
    expect(&plain, 0x16, VERDICT_COUNTED, 1); // the first one twice
    expect(&plain, 0x14, VERDICT_COUNTED, 1); // .. and not at all
    expect(&plain, 0x55, VERDICT_COUNTED, 1); // there is no fourth one
    plain.ops[0].outcome = HISTORY_UNKNOWN;
    expect(&plain, 0x14, VERDICT_COUNTED, 0);
    expect(&plain, 0x15, VERDICT_COUNTED, 0);
    plain.ops[0].outcome = HISTORY_REFUSED;
    expect(&plain, 0x15, VERDICT_REFUSED, 1);
}

static void a_text_replaces(void **state)
{
    struct counter counter = {.ops = {DONE(ADD, 1, 2), DONE(SET, 3, 4), DONE(ADD, 5, 6)},
                              .count = 3};

    (void)state;
    expect(&counter, 0x14, VERDICT_COUNTED, 0);
    expect(&counter, 0x15, VERDICT_COUNTED, 1); // what was there before is added to it
    expect(&counter, 0x11, VERDICT_COUNTED, 1); // the put is lost
    expect(&counter, 0x04, VERDICT_COUNTED, 1); // the increment is lost, though it missed the put
    counter.ops[2].total = 0x11;
    expect(&counter, 0x04, VERDICT_COUNTED, 0); // it continued a series that began before the put
    counter.ops[2].total = 0x14;
    expect(&counter, 0x04, VERDICT_COUNTED, 1);
    counter.ops[0].ended = 3;
    expect(&counter, 0x15, VERDICT_COUNTED, 0); // it may have come behind it
}

static void no_fault_excuses_the_sum_of_two_puts(void **state)
{
    struct counter counter = {.ops = {DONE(SET, 1, 2), DONE(SET, 3, 4)}, .count = 2};
    struct incidents incidents = {0};
    struct verdict verdict = {.incidents = &incidents};

    (void)state;
    incidents_add_key(&incidents, INCIDENT_STAMP_INVERTED, counter.hash, 3);
    counter_judge(&counter, 0x05, &late_read, &verdict);
    assert_int_equal(verdict.counts[VERDICT_COUNTED], 1);
    verdict_done(&verdict);
    incidents_done(&incidents);
}

static uint64_t findings_with_put_at(uint32_t node)
{
    struct counter counter = {
        .ops = {DONE(ADD, 1, 2), DONE(SET, 3, 4), DONE(ADD, 5, 6)}, .count = 3, .hash = 1};
    struct incidents incidents = {0};
    struct verdict verdict = {.incidents = &incidents};
    struct dot dot = {1, 1};
    struct clock dots = {0};
    uint64_t findings;

    counter.ops[2].total = 0x11;
    (void)clock_add(&dots, dot);
    incidents_add_version(&incidents, counter.hash, dot, 0, 1);
    incidents_add_delivery(&incidents, counter.hash, &dots, 1, 2);
    incidents_add_coordinator(&incidents, counter.hash, node, 3);
    counter_judge(&counter, 0x15, &late_read, &verdict);
    findings = verdict_count(&verdict);
    clock_done(&dots);
    verdict_done(&verdict);
    incidents_done(&incidents);
    return findings;
}

static void an_increment_outlasts_only_a_put_that_lacked_it(void **state)
{
    (void)state;
    assert_int_equal(findings_with_put_at(0), 1);
    assert_int_equal(findings_with_put_at(1), 1);
    assert_int_equal(findings_with_put_at(2), 0);
}

static void deleted_increments_stay_deleted(void **state)
{
    struct counter counter = {.ops = {DONE(ADD, 1, 2), DONE(DELETE, 3, 4), DONE(ADD, 5, 6)},
                              .count = 3};

    (void)state;
    expect(&counter, 0x10, VERDICT_COUNTED, 0);
    expect(&counter, 0x11, VERDICT_COUNTED, 1);
    expect(&counter, 0x00, VERDICT_COUNTED, 1);
    counter.ops[0].firm = false; // the delete may not have seen it
    expect(&counter, 0x11, VERDICT_COUNTED, 0);
}

static uint64_t members(const struct counted_op *ops, uint32_t count, bool found)
{
    struct member_ops member = {.ops = ops, .count = count};
    struct verdict verdict = {0};
    uint64_t findings;

    member_judge(&member, found, &late_read, &verdict);
    findings = verdict_count(&verdict);
    verdict_done(&verdict);
    return findings;
}

static void sets(void **state)
{
    struct counted_op ops[] = {DONE(DELETE, 1, 2), DONE(ADD, 3, 4), DONE(DELETE, 5, 6)};

    (void)state;
    assert_int_equal(members(ops, 2, true), 0);
    assert_int_equal(members(ops, 2, false), 1);
    assert_int_equal(members(ops, 3, false), 0);
    assert_int_equal(members(ops, 1, true), 1);
    ops[0].outcome = HISTORY_UNKNOWN; // it may take effect at any time
    assert_int_equal(members(ops, 2, false), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(counters),
        cmocka_unit_test(a_text_replaces),
        cmocka_unit_test(no_fault_excuses_the_sum_of_two_puts),
        cmocka_unit_test(an_increment_outlasts_only_a_put_that_lacked_it),
        cmocka_unit_test(deleted_increments_stay_deleted),
        cmocka_unit_test(sets),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
