// SPDX-License-Identifier: Apache-2.0
// The scenarios tests/scenario/types/counter-*.txt show these rules in a cluster.
#include "node/data/counter.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const struct slice hundred = {(const uint8_t *)"\000100", 4};

// The first sum of a series, on no text.
static struct version series_of(struct arena *arena, struct dot dot, uint64_t stamp, int64_t amount)
{
    struct version sum = {dot, stamp, 0, .value = {0}};

    sum.value = counter_continue(arena, &(struct typed_sum){.node = dot.actor, .amount = amount},
                                 &(struct object){0}, &sum);
    return sum;
}

// Clients compute the same total from the flattened versions, which have no new kind of sum.
static void total_expect(struct arena *arena, struct object object, int64_t total)
{
    struct typed_view view;

    typed_view(object.versions, object.count, &view);
    assert_int_equal(view.number, total);
    counter_flatten(arena, &object);
    for (uint32_t i = 0; i < object.count; i++)
        assert_false(version_is_series(&object.versions[i]));
    typed_view(object.versions, object.count, &view);
    assert_int_equal(view.number, total);
}

// The versions that a delete of everything leaves.
static struct object deleted(struct arena *arena, const struct object *stored, struct dot dot)
{
    struct delta delta = {.context = clock_in(arena), .dots = clock_in(arena)};

    for (uint32_t i = 0; i < stored->count; i++)
        clock_add(&delta.context, stored->versions[i].dot);
    assert_true(
        counter_remove(arena, &(struct counter_removal){.stored = stored, .dot = dot}, &delta));
    assert_true(delta_deletes(&delta));
    return (struct object){.versions = delta.versions, .count = delta.count};
}

static void released_sums_keep_their_totals(void **state)
{
    struct arena arena = {0};
    struct buffer old = {0};
    struct version versions[] = {{{1, 1}, 10, 0, .value = hundred}, {{2, 1}, 20, 0, .value = {0}}};
    const struct object both = {.versions = versions, .count = 2};

    (void)state;
    typed_write_sum(&(struct typed_sum){.node = 2, .amount = 1}, &old);
    versions[1].value = buffer_slice(&old);
    total_expect(&arena, both, 100);
    versions[1] = series_of(&arena, (struct dot){2, 1}, 20, 1);
    total_expect(&arena, both, 101);
    versions[1] = series_of(&arena, (struct dot){2, 1}, 5, 1);
    total_expect(&arena, both, 100);
    buffer_done(&old);
    arena_done(&arena);
}

static void a_released_sum_can_be_reset(void **state)
{
    struct arena arena = {0};
    struct buffer bytes = {0};
    struct version old = {{1, 7}, 10, 0, .value = {0}},
                   versions[] = {{{1, 9}, 20, 0, .value = {0}}, {{0}, 0, 0, .value = {0}}};
    const struct object before = {.versions = &old, .count = 1};

    (void)state;
    typed_write_sum(&(struct typed_sum){.node = 1, .amount = 100}, &bytes);
    old.value = buffer_slice(&bytes);
    versions[0].value =
        counter_continue(&arena, &(struct typed_sum){.node = 1, .amount = 101}, &before, versions);
    versions[1] = *deleted(&arena, &before, (struct dot){2, 1}).versions;
    total_expect(&arena, (struct object){.versions = versions, .count = 2}, 1);
    buffer_done(&bytes);
    arena_done(&arena);
}

static void resets_do_not_pile_up(void **state)
{
    struct arena arena = {0};
    struct version versions[2];
    struct object stored = {.versions = versions, .count = 1}, left;

    (void)state;
    for (uint64_t round = 1; round <= 100; round++, stored.count = 2) {
        versions[0] = series_of(&arena, (struct dot){1, round}, 2 * round, 5);
        left = deleted(&arena, &stored, (struct dot){2, round});
        assert_int_equal(left.count, 1);
        versions[1] = *left.versions;
    }
    arena_done(&arena);
}

// The actor has missed both deletes, and continues its plain series.
static void a_reset_of_a_committed_sum_keeps_that_of_a_plain_one(void **state)
{
    struct arena arena = {0};
    struct version plain = series_of(&arena, (struct dot){1, 10}, 10, 100), versions[3];
    const struct object before = {.versions = &plain, .count = 1};
    struct object left;

    (void)state;
    versions[0] = series_of(&arena, (struct dot){1, 20}, 21, 5);
    versions[1] = *deleted(&arena, &before, (struct dot){2, 1}).versions;
    left = deleted(&arena, &(struct object){.versions = versions, .count = 2}, (struct dot){2, 2});
    memcpy(versions + 1, left.versions, left.count * sizeof *versions);
    versions[0] = (struct version){.dot = {1, 30}, .stamp = 30};
    versions[0].value =
        counter_continue(&arena, &(struct typed_sum){.node = 1, .amount = 101}, &before, versions);
    total_expect(&arena, (struct object){.versions = versions, .count = 1 + left.count}, 1);
    arena_done(&arena);
}

// Releases before 0.5 gave odd timestamps to plain sums too.
static void a_released_sum_is_plain_whatever_its_timestamp(void **state)
{
    struct arena arena = {0};
    struct buffer bytes = {0};
    struct version old = {.dot = {1, 7}, .stamp = 11}, versions[2];
    const struct object before = {.versions = &old, .count = 1},
                        after = {.versions = versions, .count = 2};

    (void)state;
    typed_write_sum(&(struct typed_sum){.node = 1, .amount = 100}, &bytes);
    old.value = buffer_slice(&bytes);
    versions[1] = *deleted(&arena, &before, (struct dot){2, 1}).versions;
    versions[0] = series_of(&arena, (struct dot){1, 9}, 20, 1);
    assert_int_equal(deleted(&arena, &after, (struct dot){2, 2}).count, 1);
    versions[0] = series_of(&arena, (struct dot){1, 9}, 21, 1);
    assert_int_equal(deleted(&arena, &after, (struct dot){2, 2}).count, 2);
    buffer_done(&bytes);
    arena_done(&arena);
}

// The expiry of versions is computed without their bucket.
static void a_copied_sum_in_another_bucket_keeps_its_own_expiry(void **state)
{
    struct arena arena = {0};
    struct version versions[] = {{{1, 1}, 10, 5000, .value = hundred},
                                 series_of(&arena, (struct dot){2, 1}, 20, 1)};
    const struct object both = {.versions = versions, .count = 2};

    (void)state;
    assert_int_equal(version_deadline(&both, &versions[1]), 5000);
    versions[1].dot.actor = 3;
    assert_int_equal(version_deadline(&both, &versions[1]), 0);
    arena_done(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(released_sums_keep_their_totals),
        cmocka_unit_test(a_released_sum_can_be_reset),
        cmocka_unit_test(resets_do_not_pile_up),
        cmocka_unit_test(a_reset_of_a_committed_sum_keeps_that_of_a_plain_one),
        cmocka_unit_test(a_released_sum_is_plain_whatever_its_timestamp),
        cmocka_unit_test(a_copied_sum_in_another_bucket_keeps_its_own_expiry),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
