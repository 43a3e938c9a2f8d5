// SPDX-License-Identifier: Apache-2.0
// A history of steps: how it is read, what each step finds, and popularity that changes.
#include "base/check.h"
#include "sim/study/question/growth.h"
#include "sim/study/question/question.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { SEED = 5, KEYS = 4000, BYTES = 1000, RATE = 1000000 };

static struct workload *workload_of(double theta, uint64_t keys)
{
    struct workload_setup setup = {.kind = theta > 0 ? WORKLOAD_ZIPF : WORKLOAD_UNIFORM,
                                   .keys = keys,
                                   .theta = theta,
                                   .read_share = 0.75,
                                   .bytes_min = BYTES,
                                   .bytes_max = BYTES};
    struct workload *workload;
    struct buffer why = {0};

    assert_int_equal(workload_new(&setup, &workload, &why), 0);
    return workload;
}

static struct trial trial_of(const char *scheme, uint32_t replicas, const struct workload *workload)
{
    return (struct trial){.kind = scheme_find(scheme),
                          .setup = {.replicas = replicas,
                                    .shards = 64,
                                    .vnodes = 16,
                                    .bound = 1.25,
                                    .boost_shards = 2,
                                    .boost_copies = 3},
                          .nodes = 5,
                          .workload = workload,
                          .r = 1,
                          .w = 1};
}

static struct findings play(struct trial trial, const char *steps)
{
    struct growth_setup growth = {.bytes_second = RATE};
    struct findings findings = {0};
    struct buffer why = {0};

    assert_int_equal(growth_read(steps, &findings.texts, &growth, &why), 0);
    trial.growth = &growth;
    question_growth(&trial, SEED, &findings);
    return findings;
}

// Of the step with that number.
static double value_of(const struct findings *findings, unsigned at, const char *subject,
                       const char *metric)
{
    double value = 0;
    unsigned found = 0;

    for (size_t i = 0; i < findings->count; i++) {
        const struct finding *finding = &findings->list[i];

        if (!finding->curve || finding->at != at || strcmp(finding->subject, subject) ||
            strcmp(finding->metric, metric))
            continue;
        value = finding->value;
        found += 1;
    }
    if (found != 1)
        fail_msg("%u findings of step %u, %s %s", found, at, subject, metric);
    return value;
}

static void assert_near(double found, double expected, double error)
{
    if (!(fabs(found - expected) <= error))
        fail_msg("found %.17g, expected %.17g", found, expected);
}

// ---- steps --------------------------------------------------------------------------------------

static void steps_are_read_as_people_type_them(void **state)
{
    static const struct growth_step want[] = {
        {GROWTH_NODES, 2, 0, "nodes 2"},     {GROWTH_ADD, 1, 0, "add"},
        {GROWTH_ADD, 3, 0, "add 3"},         {GROWTH_ADD, 3, 0, "add 3"},
        {GROWTH_DOUBLE, 1, 0, "double"},     {GROWTH_HOT, 1, 0.05, "hot 5%"},
        {GROWTH_DRIFT, 1, 0.1, "drift 0.1"}, {GROWTH_BOOST, 1, 0, "boost"},
        {GROWTH_REMOVE, 2, 0, "remove 2"},
    };
    struct growth_setup setup = {0};
    struct arena arena = {0};
    struct buffer why = {0};

    (void)state;
    assert_int_equal(growth_read("nodes 2;add; add 3 x 2 ;double; hot 5%; drift  0.1;boost; "
                                 "remove 2;",
                                 &arena, &setup, &why),
                     0);
    assert_int_equal(setup.count, sizeof want / sizeof want[0]);
    for (uint32_t i = 0; i < setup.count; i++) {
        assert_int_equal(setup.steps[i].kind, want[i].kind);
        assert_int_equal(setup.steps[i].count, want[i].count);
        assert_true(setup.steps[i].share == want[i].share);
        assert_string_equal(setup.steps[i].text, want[i].text);
    }
    assert_int_equal(growth_first(&setup, 9), 2);
    assert_int_equal(growth_fewest(&setup, 9), 2);
    arena_done(&arena);
}

static void what_is_no_step_is_refused(void **state)
{
    static const char *const bad[] = {
        "",           ";",       "grow",     "nodes",      "nodes 0", "nodes 1.5",     "nodes 1025",
        "add -1",     "add 1 2", "double 2", "hot",        "hot 0%",  "hot 101%",      "hot 5 %",
        "drift x",    "boost 1", "add x 0",  "add x 1001", "add x",   "add 1 x 2 x 2", "add 1;;add",
        "hot 1% x 65"};
    struct growth_setup setup = {0};
    struct arena arena = {0};

    (void)state;
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        struct buffer why = {0};

        if (!growth_read(bad[i], &arena, &setup, &why))
            fail_msg("'%s' was read", bad[i]);
        assert_true(why.size > 0);
        buffer_done(&why);
    }
    assert_int_equal(setup.count, 0);
    arena_done(&arena);
}

static void histories_need_nodes_for_all_copies(void **state)
{
    struct growth_setup setup = {0};
    struct arena arena = {0};
    struct buffer why = {0};

    (void)state;
    assert_int_equal(growth_read("add 2; remove 4; nodes 1000; add x 24", &arena, &setup, &why), 0);
    assert_int_equal(growth_fewest(&setup, 5), 3);
    assert_true(growth_fits(&setup, 5, 3, &why));
    assert_false(growth_fits(&setup, 4, 3, &why));
    assert_int_equal(growth_read("nodes 1024; add", &arena, &setup, &why), 0);
    assert_false(growth_fits(&setup, 5, 3, &why));
    buffer_done(&why);
    arena_done(&arena);
}

// ---- what is found ------------------------------------------------------------------------------

// With one copy each, everything moves from the first node to the second, or to the third.
static void one_link_is_the_time(void **state)
{
    struct workload *workload = workload_of(0, KEYS);
    struct trial trial = trial_of("modulo", 1, workload);
    struct findings found = play(trial, "nodes 1; nodes 2; nodes 4");

    (void)state;
    assert_true(value_of(&found, 1, "bytes", "time") == 0);
    assert_near(value_of(&found, 2, "keys", "moved"), 0.5, 0.03);
    assert_near(value_of(&found, 2, "bytes", "copied"),
                value_of(&found, 2, "keys", "moved") * KEYS * BYTES, 1);
    assert_near(value_of(&found, 2, "bytes", "time") * RATE, value_of(&found, 2, "bytes", "copied"),
                1);
    // From 2 to 4, half of each goes to a new one: two links at once.
    assert_near(value_of(&found, 3, "keys", "moved"), 0.5, 0.03);
    assert_near(value_of(&found, 3, "bytes", "time") * RATE,
                value_of(&found, 3, "bytes", "copied") / 2, 0.03 * KEYS * BYTES);
    assert_true(value_of(&found, 3, "", "nodes") == 4);
    findings_done(&found);
    workload_free(workload);
}

// The first step from the same start is what `movement` finds, for every scheme.
static void a_step_is_a_movement(void **state)
{
    static const char *const events[] = {"add"};
    struct workload *workload = workload_of(0.99, KEYS);

    (void)state;
    for (size_t i = 0; scheme_kinds[i]; i++) {
        struct trial trial = trial_of(scheme_kinds[i]->name, 3, workload);
        struct findings found = play(trial, "add 1; remove 1");
        struct findings moved = {0};

        trial.events = events;
        trial.event_count = 1;
        question_movement(&trial, SEED, &moved);
        for (size_t k = 0; k < moved.count; k++) {
            const struct finding *finding = &moved.list[k];

            if (strcmp(finding->subject, "keys") || strcmp(finding->copies, "all") ||
                strcmp(finding->metric, "copied"))
                continue;
            assert_near(value_of(&found, 1, "bytes", "copied"), finding->value * BYTES, 1);
        }
        findings_done(&moved);
        findings_done(&found);
    }
    workload_free(workload);
}

// Planned anew, a table would have little in common with the last one; planned from it, each step
// moves what it must, and doubled shards stay where they are.
static void tables_are_planned_from_the_last(void **state)
{
    struct workload *workload = workload_of(0, 100000);
    struct findings found = play(trial_of("static", 2, workload), "nodes 2; double x 2; add x 8");

    (void)state;
    assert_true(value_of(&found, 2, "keys", "moved") == 0);
    assert_true(value_of(&found, 3, "keys", "moved") == 0);
    for (unsigned at = 4; at <= 11; at++) {
        double least = value_of(&found, at, "keys", "minimum");

        assert_near(least, 1.0 / (at - 1), 1e-9);
        assert_near(value_of(&found, at, "keys", "moved"), least, 0.01);
        assert_true(value_of(&found, at, "keys", "peak/average") < 1.05);
    }
    findings_done(&found);
    workload_free(workload);
}

static void what_a_scheme_has_not_changes_nothing(void **state)
{
    struct workload *workload = workload_of(0.99, KEYS);
    struct findings found = play(trial_of("modulo", 2, workload), "double; boost; add 1");
    double peak = value_of(&found, 0, "load", "peak/average");

    (void)state;
    for (unsigned at = 1; at <= 2; at++) {
        assert_true(isnan(value_of(&found, at, "keys", "moved")));
        assert_true(value_of(&found, at, "load", "peak/average") == peak);
    }
    assert_true(value_of(&found, 3, "keys", "moved") > 0.5);
    findings_done(&found);
    workload_free(workload);
}

static void more_copies_help_a_hot_shard(void **state)
{
    struct workload *workload = workload_of(0, KEYS);
    struct trial trial = trial_of("static", 1, workload);
    struct findings found;

    (void)state;
    trial.nodes = 20;
    trial.setup.boost_shards = 1;
    found = play(trial, "hot 20%; boost x 2; drift 100%; boost");
    assert_true(value_of(&found, 0, "load", "peak/average") < 1.4);
    assert_true(value_of(&found, 1, "load", "peak/average") > 4); // 20 % of all on one of 20
    assert_true(value_of(&found, 1, "keys", "moved") == 0);
    // On four nodes, and each does all writes: (0.05 + 0.15/4 + 0.04) / (1.15 / 20).
    assert_near(value_of(&found, 2, "load", "peak/average"), 2.2, 0.2);
    assert_true(value_of(&found, 2, "keys", "moved") > 0);
    assert_true(value_of(&found, 3, "keys", "moved") == 0);       // they are there
    assert_true(value_of(&found, 4, "load", "peak/average") > 4); // another key is hot now
    assert_near(value_of(&found, 5, "load", "peak/average"), 2.2, 0.2);
    findings_done(&found);
    workload_free(workload);
}

// ---- popularity that changes --------------------------------------------------------------------

static int descending(const void *a, const void *b)
{
    double x = *(const double *)a;
    double y = *(const double *)b;

    return x < y ? 1 : x > y ? -1 : 0;
}

// The reads of all keys. The caller frees them.
static double *reads_of(const struct workload *workload, const struct drift *drift)
{
    double *reads = memory_new(KEYS * sizeof *reads);
    struct workload_keys *keys = memory_new(sizeof *keys);

    for (keys->from = 0; keys->from < KEYS; keys->from += keys->count) {
        keys->count = KEYS - keys->from < 777 ? (uint32_t)(KEYS - keys->from) : 777;
        workload_expect(workload, keys);
        drift_apply(drift, workload, keys);
        memcpy(reads + keys->from, keys->reads, keys->count * sizeof *reads);
    }
    free(keys);
    return reads;
}

static void drifting_keys_trade_places(void **state)
{
    struct workload *workload = workload_of(0.99, KEYS);
    struct drift drift = {0};
    double *before = reads_of(workload, &drift);
    double *after;
    uint32_t changed = 0;

    (void)state;
    drift_add(&drift, workload, (struct drift_change){.share = 0.1, .salt = 12345678901234567});
    drift_add(&drift, workload, (struct drift_change){.share = 0.1, .salt = 987654321987654});
    after = reads_of(workload, &drift);
    for (uint32_t i = 0; i < KEYS; i++)
        changed += before[i] != after[i];
    assert_near((double)changed / KEYS, 0.19, 0.03);
    qsort(after, KEYS, sizeof *after, descending);
    assert_memory_equal(after, before, KEYS * sizeof *after); // of Zipf, the hottest come first
    free(before);
    free(after);
    workload_free(workload);
}

static void a_hot_key_takes_from_all(void **state)
{
    struct workload *workload = workload_of(0, KEYS);
    struct drift drift = {0};
    double *reads;
    double sum = 0;

    (void)state;
    drift_add(&drift, workload, (struct drift_change){true, 0.5, 1234567, 0});
    drift_add(&drift, workload, (struct drift_change){true, 0.2, 7654321, 0});
    reads = reads_of(workload, &drift);
    for (uint32_t i = 0; i < KEYS; i++)
        sum += reads[i];
    assert_near(sum, 1, 1e-9);
    qsort(reads, KEYS, sizeof *reads, descending);
    assert_near(reads[0], 0.4, 0.001);
    assert_near(reads[1], 0.2, 0.001);
    assert_near(reads[2], 0.4 / KEYS, 1e-9);
    free(reads);
    workload_free(workload);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(steps_are_read_as_people_type_them),
        cmocka_unit_test(what_is_no_step_is_refused),
        cmocka_unit_test(histories_need_nodes_for_all_copies),
        cmocka_unit_test(one_link_is_the_time),
        cmocka_unit_test(a_step_is_a_movement),
        cmocka_unit_test(tables_are_planned_from_the_last),
        cmocka_unit_test(what_a_scheme_has_not_changes_nothing),
        cmocka_unit_test(more_copies_help_a_hot_shard),
        cmocka_unit_test(drifting_keys_trade_places),
        cmocka_unit_test(a_hot_key_takes_from_all),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
