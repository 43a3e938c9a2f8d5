// SPDX-License-Identifier: Apache-2.0
// The list of published numbers, and when a number counts as found again.
#include "sim/study/reproduce/compare.h"
#include "sim/study/reproduce/forms.h"
#include "sim/study/reproduce/published.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static struct row row_of(const char *vnodes, double mean, double error)
{
    struct row row = {.unit = "", .note = "", .value = {.mean = mean, .error = error}};

    for (unsigned i = 0; i < LABELS; i++)
        row.labels[i] = "";
    row.labels[LABEL_SUBJECT] = "keys";
    row.labels[LABEL_VNODES] = vnodes;
    row.repetitions = 7;
    return row;
}

static const struct published_value value = {"0.822", "vnodes=32", NULL};
static const struct published_value known = {"0.822", "vnodes=32", "a reason"};

static struct comparison compared(double mean, double error, double within,
                                  const struct published_value *of)
{
    static struct published_table table;
    const struct row rows[] = {row_of("3", 0.822, 0), row_of("32", mean, error),
                               row_of("320", 0.822, 0)};
    struct comparison one = {.table = &table, .value = of};

    table = (struct published_table){.rows = "subject=keys", .within = within};
    assert_int_equal(compare(rows, 3, &one), 1);
    return one;
}

static void test_verdicts(void **state)
{
    (void)state;
    assert_int_equal(compared(0.8224, 0, 0, &value).verdict, VERDICT_SAME);
    assert_int_equal(compared(0.8226, 0, 0, &value).verdict, VERDICT_OTHER);
    assert_int_equal(compared(0.8214, 0, 0, &value).verdict, VERDICT_OTHER);
    assert_int_equal(compared(0.8254, 0.001, 0, &value).verdict, VERDICT_SAME);
    assert_int_equal(compared(0.8256, 0.001, 0, &value).verdict, VERDICT_OTHER);
    assert_int_equal(compared(0.8256, 0.001, 0, &known).verdict, VERDICT_KNOWN);
    assert_int_equal(compared(0.8254, 0.001, 0, &known).verdict, VERDICT_SAME);
    assert_int_equal(compared(0.831, 0, 0.01, &value).verdict, VERDICT_SAME);
    assert_int_equal(compared(__builtin_nan(""), 0, 0.01, &value).verdict, VERDICT_OTHER);
    assert_int_equal(compared(0.9, 0, 0, &value).repetitions, 7);
}

static void test_row_that_is_not_there(void **state)
{
    const struct published_table table = {.rows = "subject=load"};
    const struct published_table unknown = {.rows = "colour=red"};
    const struct row row = row_of("32", 1, 0);
    struct comparison one = {.table = &table, .value = &value};

    (void)state;
    assert_int_equal(compare(&row, 1, &one), 0);
    one.table = &unknown;
    assert_int_equal(compare(&row, 1, &one), 0);
}

// Names are unique, so that one can be asked for; what shares a run has its repetitions, too.
static void test_list(void **state)
{
    (void)state;
    for (size_t i = 0; i < published_count; i++) {
        const struct published_table *table = &published_tables[i];

        assert_true(table->count > 0 && table->quick > 0 && table->full >= table->quick);
        for (size_t j = 0; j < i; j++) {
            const struct published_table *other = &published_tables[j];

            assert_string_not_equal(table->name, other->name);
            if (strcmp(table->arguments, other->arguments) != 0)
                continue;
            assert_int_equal(table->quick, other->quick);
            assert_int_equal(table->full, other->full);
            assert_string_equal(table->arguments, published_tables[i - 1].arguments);
        }
    }
}

static void test_forms(void **state)
{
    static const struct published_table table = {
        "a", "Title", "Source, 2007", PUBLISHED_FIGURE, "", 1, 1, "", 0, &known, 1};
    struct comparison one = {.table = &table,
                             .value = &known,
                             .command = "quorate-sim placement",
                             .repetitions = 7,
                             .published = 0.822,
                             .found = 0.8191,
                             .error = 0.0004,
                             .precision = 0.0005,
                             .verdict = VERDICT_KNOWN};
    const struct comparisons all = {"quorate-sim reproduce", 1, &one, 1};
    struct buffer out = {0};

    (void)state;
    forms_csv(&all, &out);
    forms_json(&all, &out);
    forms_text(&all, 100, &out);
    buffer_add_u8(&out, 0);
    assert_string_equal(
        (const char *)out.data,
        "table,title,source,kind,where,published,found,error,precision,same,known,repetitions,"
        "command\n"
        "a,Title,\"Source, 2007\",figure,vnodes=32,0.822,0.8191,0.0004,0.0005,known,a reason,7,"
        "quorate-sim placement\n"
        "{\"command\":\"quorate-sim reproduce\",\"seed\":1,\"numbers\":[\n"
        "{\"table\":\"a\",\"title\":\"Title\",\"source\":\"Source, 2007\",\"kind\":\"figure\","
        "\"where\":\"vnodes=32\",\"published\":0.822,\"found\":0.8191,\"error\":0.0004,"
        "\"precision\":0.0005,\"same\":\"known\",\"known\":\"a reason\",\"repetitions\":7,"
        "\"command\":\"quorate-sim placement\"}\n]}\n"
        "Title\n"
        "  Source, 2007\n"
        "           from chart  found   error  same\n"
        "vnodes 32       0.822  0.819  0.0004  known\n"
        "  a reason\n"
        "\n"
        "1 numbers: 0 reproduced, 1 known to differ, 0 not reproduced\n");
    buffer_done(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_verdicts),
        cmocka_unit_test(test_row_that_is_not_there),
        cmocka_unit_test(test_list),
        cmocka_unit_test(test_forms),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
