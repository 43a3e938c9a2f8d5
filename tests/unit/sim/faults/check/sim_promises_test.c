// SPDX-License-Identifier: Apache-2.0
// The check that a node answers no read with a version that is not durable yet.
#include "sim/cluster/world/host.h"
#include "sim/faults/check/promises.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static bool is_reported(struct early *early, const struct sim *sim, struct version version)
{
    const struct message answer = {.kind = MESSAGE_OBJECT,
                                   .object = {.versions = &version, .count = 1}};
    struct verdict verdict = {0};
    bool reported;

    early_message(early, sim, 0, &answer, &verdict);
    reported = verdict.counts[VERDICT_STATE] != 0;
    verdict_done(&verdict);
    return reported;
}

// Bucket properties and Redis values do not have the numbers that the native workload writes.
static void values_without_numbers_are_told_apart(void **state)
{
    static struct early early;
    struct version written = {.dot = {7, 1}, .stamp = 100, .value = slice_of_text("properties")};
    struct version other = {.dot = {7, 2}, .stamp = 100, .value = slice_of_text("A")};
    struct version of_other_shard = {.dot = {7, 1}, .stamp = 99, .value = slice_of_text("A")};
    struct arena arena = {0};
    struct delta delta = {.versions = &written, .count = 1, .dots = clock_in(&arena)};
    struct sim_settings settings;
    struct sim *sim;
    struct key key;
    uint64_t position;

    (void)state;
    sim_settings_init(&settings);
    sim = sim_new(&settings);
    assert_int_equal(sim_init(sim, 1, 3), 0);
    sim_run(sim, sim_now_us(sim) + 1000000);
    // The log now has a tail that is not durable.
    assert_int_equal(store_meta_put(host_store(sim, 0), "tail", written.value, &position), 0);
    assert_int_equal(key_make(0, 1, slice_of_text("$buckets"), slice_of_text("b"), &key), 0);
    clock_add(&delta.dots, written.dot);
    early_applied(&early, sim, 0, &key, &delta);
    assert_true(is_reported(&early, sim, written));
    assert_false(is_reported(&early, sim, other));
    assert_false(is_reported(&early, sim, of_other_shard));
    early_done(&early);
    arena_done(&arena);
    sim_free(sim);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(values_without_numbers_are_told_apart)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
