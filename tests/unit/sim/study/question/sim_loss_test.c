// SPDX-License-Identifier: Apache-2.0
// The chances of data loss, against counting by hand and against Cidon et al. (USENIX ATC 2013).
#include "sim/study/question/question.h"
#include "sim/study/question/risk.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void assert_near(double value, double expected, double tolerance)
{
    if (!(value >= expected * (1 - tolerance) && value <= expected * (1 + tolerance)))
        fail_msg("%g is not within %g of %g", value, tolerance, expected);
}

// The rows and columns of nine nodes in a square, one of them twice.
static void test_a_table_counted_by_hand(void **state)
{
    static const uint16_t owners[] = {0, 1, 2, 3, 4, 5, 6, 7, 8, 0, 3,
                                      6, 1, 4, 7, 2, 5, 8, 2, 0, 1};
    const struct risk_table table = {owners, NULL, 7, 3, 9};
    struct risk risk = risk_of(&table);

    (void)state;
    assert_int_equal(risk.copysets, 6);
    assert_int_equal(risk.partners, 4);
    assert_int_equal(risk.majority_failures, 2);
    assert_near(risk.takeover, 1.0 / 3, 1e-9);
    assert_near(risk.majority_chance, 18.0 / 36, 1e-9);
    assert_near(risk.loss_chance, 6.0 / 84, 1e-9);
    assert_near(risk_of_outage(&table, 3, 1), 6.0 / 84, 1e-9);
    assert_near(risk_of_outage(&table, 5, 1), (6 * 15 - 9) / 126.0, 0.02); // nine crosses
    assert_near(risk_of_outage(&table, 6, 1), (84 - 6) / 84.0, 0.02);      // six transversals
    assert_near(risk_of_outage(&table, 9, 1), 1, 0);
}

// The paper's figure for 1% of 5,000 nodes with ten partners each, which makes five copysets each.
static void test_the_formula_gives_the_published_figure(void **state)
{
    (void)state;
    assert_near(risk_by_formula(5 * 5000.0 / 3, 5000, 3, 50), 0.0078, 0.01);
}

static double loss_chance(uint32_t partners)
{
    struct trial trial = {.kind = scheme_find("static"),
                          .setup = {.replicas = 3, .shards = 8192, .partners = partners},
                          .nodes = 1000,
                          .outage = 0.01};
    struct findings findings = {0};
    double chance = 0;

    question_loss(&trial, 1, &findings);
    for (size_t i = 0; i < findings.count; i++) {
        if (strcmp(findings.list[i].metric, "p-loss") == 0)
            chance = findings.list[i].value;
    }
    findings_done(&findings);
    return chance;
}

static void test_planned_tables_follow_the_formula(void **state)
{
    (void)state;
    assert_near(loss_chance(8), risk_by_formula(4 * 1000.0 / 3, 1000, 3, 10), 0.01);
    assert_near(loss_chance(0), risk_by_formula(8192, 1000, 3, 10), 0.01);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_table_counted_by_hand),
        cmocka_unit_test(test_the_formula_gives_the_published_figure),
        cmocka_unit_test(test_planned_tables_follow_the_formula),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
