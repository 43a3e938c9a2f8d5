// SPDX-License-Identifier: Apache-2.0
// Deferred dots: which dots enter a shard clock, what a replay makes of them, and hot keys.
#include "base/err.h"
#include "tests/lib/store_kit.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { SEGMENT = 1 << 20, SHARD = 1, KEYS = 200, FEW_RUNS = 24, OLD = 7, NEW = 8 };

static char names[KEYS][8];

static void kit_begin(struct kit *kit)
{
    kit_init(kit, SEGMENT);
    for (uint32_t i = 0, n = 0; i < KEYS; n++) {
        snprintf(names[i], sizeof names[i], "k%u", (unsigned)n % 100000);
        i += kit_key(names[i]).shard == SHARD;
    }
}

static struct clock run_of(struct kit *kit, uint64_t actor, uint64_t first, uint64_t last)
{
    struct clock clock = clock_in(&kit->arena);

    clock_add_run(&clock, (struct run){actor, first, last});
    return clock;
}

// The next write of NEW carries the key's base value, as an increment does. The dots of those
// values are not adjacent.
static struct store_write increment(struct kit *kit, uint32_t i)
{
    struct version *versions = arena_alloc(&kit->arena, 2 * sizeof *versions);
    struct store_write write = {kit_key(names[i]), {versions, 2, .dots = clock_in(&kit->arena)}};

    versions[0] = (struct version){{OLD, 2 * i + 2}, .value = slice_of_text("base")};
    versions[1] = (struct version){{NEW, i + 1}, .value = slice_of_text("sum")};
    write.delta.context = run_of(kit, NEW, i + 1, i + 1);
    clock_add(&write.delta.context, versions[0].dot);
    clock_add(&write.delta.dots, versions[1].dot);
    return write;
}

static int apply(struct kit *kit, struct store_write write)
{
    uint64_t position;

    return store_apply(kit->store, &write.key, &write.delta, &kit->arena, &position);
}

static void replay_gives_the_same_clock(struct kit *kit)
{
    struct clock before = {0};

    clock_copy(&before, store_clock(kit->store, SHARD));
    assert_int_equal(store_flush(kit->store), 0);
    kit_crash(kit, DISK_CRASH_LOSE);
    assert_int_equal(kit_open(kit), 0);
    assert_true(clock_equal(store_clock(kit->store, SHARD), &before));
    clock_done(&before);
}

static void all_keys_have_and_cover(struct kit *kit, uint32_t versions)
{
    for (uint32_t i = 0; i < KEYS; i++) {
        struct key key = kit_key(names[i]);
        struct store_view view;

        assert_int_equal(store_read(kit->store, &key, &kit->arena, &view), 0);
        assert_int_equal(view.object.count, versions);
        clock_join(&view.object.rest, store_clock(kit->store, SHARD));
        assert_true(clock_contains(&view.object.rest, view.object.versions[0].dot));
    }
}

static void carried_versions_do_not_scatter_the_clock(void **state)
{
    struct kit kit;

    (void)state;
    kit_begin(&kit);
    for (uint32_t i = 0; i < KEYS; i++)
        assert_int_equal(apply(&kit, increment(&kit, i)), 0);
    assert_in_range(store_clock(kit.store, SHARD)->count, 2, FEW_RUNS);
    assert_int_equal(clock_last(store_clock(kit.store, SHARD), NEW), KEYS);
    assert_int_equal(apply(&kit, increment(&kit, KEYS - 1)), 0); // a repeated message
    assert_in_range(store_clock(kit.store, SHARD)->count, 2, FEW_RUNS);
    replay_gives_the_same_clock(&kit);
    all_keys_have_and_cover(&kit, 2);
    kit_done(&kit);
}

// The clock crosses the limit between the commit's admission and its last record.
static void a_commit_decides_once(void **state)
{
    struct store_write writes[KEYS];
    uint64_t position;
    struct kit kit;

    (void)state;
    kit_begin(&kit);
    for (uint32_t i = 0; i < KEYS; i++)
        writes[i] = increment(&kit, i);
    assert_int_equal(store_apply_all(kit.store, writes, KEYS, &kit.arena, &position), 0);
    assert_in_range(store_clock(kit.store, SHARD)->count, 2, FEW_RUNS);
    replay_gives_the_same_clock(&kit);
    all_keys_have_and_cover(&kit, 2);
    kit_done(&kit);
}

// An acknowledged write-back has no dot of its own, and a handoff watermark must cover it.
static void a_delta_without_dots_stands_for_its_versions(void **state)
{
    struct kit kit;

    (void)state;
    kit_begin(&kit);
    for (uint32_t i = 0; i < KEYS; i++) {
        struct store_write write = increment(&kit, i);

        write.delta.dots.count = 0;
        assert_int_equal(apply(&kit, write), 0);
    }
    assert_int_equal(store_clock(kit.store, SHARD)->count, KEYS + 1);
    kit_done(&kit);
}

static void a_deferred_item_stays_in_its_context(void **state)
{
    struct version version = {{NEW, 50}, .value = slice_of_text("newer")};
    struct store_item item = {.object = {&version, 1, {0}}};
    struct clock start, context, dots;
    struct store_view view;
    uint64_t position;
    struct key key;
    struct kit kit;

    (void)state;
    kit_begin(&kit);
    key = kit_key(names[0]);
    item.bucket = key.bucket;
    item.key = key.key;
    key_tree(&key, item.tree_key);
    start = run_of(&kit, NEW, 1, 10);
    context = run_of(&kit, NEW, 1, 60);
    dots = run_of(&kit, NEW, 49, 50);
    assert_int_equal(store_fill_begin(kit.store, SHARD, &start, &position), 0);
    assert_int_equal(store_fill_item(kit.store,
                                     &(struct store_filled){SHARD, &context, &item, &dots, true},
                                     &position),
                     0);
    assert_int_equal(store_fill_end(kit.store, SHARD, &context, &position), 0);
    assert_true(clock_equal(store_clock(kit.store, SHARD), &start));
    replay_gives_the_same_clock(&kit);
    assert_string_equal(kit_get(&kit, names[0]), "newer");
    assert_int_equal(store_read(kit.store, &key, &kit.arena, &view), 0);
    assert_true(clock_contains(&view.object.rest, version.dot));
    kit_done(&kit);
}

static struct store_write removal(struct kit *kit, uint32_t key, uint64_t from, uint64_t counter)
{
    return (struct store_write){
        kit_key(names[key]),
        {.context = run_of(kit, NEW, from, counter), .dots = run_of(kit, NEW, counter, counter)}};
}

// A fallback node misses every second write, and each record stores those gaps.
static void a_full_clock_takes_what_adds_no_run(void **state)
{
    uint64_t counter = 2;
    struct kit kit;

    (void)state;
    kit_begin(&kit);
    kit.store->settings.runs_shift = 8;
    while (apply(&kit, removal(&kit, 0, 1, counter)) == 0)
        counter += 2;
    assert_int_equal(apply(&kit, removal(&kit, 0, 1, counter)), ERR_TOO_LARGE);
    for (uint64_t gap = 1; gap < counter; gap += 2)
        assert_int_equal(apply(&kit, removal(&kit, 0, 1, gap)), 0);
    assert_int_equal(store_clock(kit.store, SHARD)->count, 1);
    kit_done(&kit);
}

// Such a record must not grow with those gaps, and must mean the same after a checkpoint.
static void a_record_does_not_store_the_gaps(void **state)
{
    enum { LAST = 4000 };
    struct store_totals before, after;
    struct store_view view;
    struct key key;
    struct kit kit;

    (void)state;
    kit_begin(&kit);
    for (uint64_t counter = 2; counter < LAST; counter += 2)
        assert_int_equal(apply(&kit, removal(&kit, 0, counter, counter)), 0);
    store_totals(kit.store, &before);
    for (uint32_t i = 1; i < KEYS; i++)
        assert_int_equal(apply(&kit, removal(&kit, i, 1, LAST + i)), 0);
    store_totals(kit.store, &after);
    assert_in_range(after.memory_bytes - before.memory_bytes, 0, KEYS * LAST / 10);
    assert_int_equal(kit_checkpoint(&kit), 0);
    replay_gives_the_same_clock(&kit);
    key = kit_key(names[1]);
    assert_int_equal(store_read(kit.store, &key, &kit.arena, &view), 0);
    assert_int_equal(view.object.rest.count, LAST / 2);
    assert_false(clock_overlaps(&view.object.rest, store_clock(kit.store, SHARD)));
    kit_done(&kit);
}

enum { GAPS = 17000 };

static void gaps_make(struct kit *kit)
{
    kit_begin(kit);
    for (uint64_t counter = 2; counter <= 2 * GAPS; counter += 2)
        assert_int_equal(apply(kit, removal(kit, 0, counter, counter)), 0);
}

// A copy of this clock takes 400 KB. The later rounds find the records of the first, and the last
// one repeats the writes of the second.
static void an_apply_does_not_copy_the_clock(void **state)
{
    struct kit kit;

    (void)state;
    gaps_make(&kit);
    for (uint32_t i = 0; i < 3 * KEYS; i++) {
        uint64_t counter = 2 * GAPS + 1 + (i < 2 * KEYS ? i : i - KEYS);
        size_t before = kit.arena.total;

        assert_int_equal(apply(&kit, removal(&kit, i % KEYS, 1, counter)), 0);
        assert_in_range(kit.arena.total - before, 0, 4096);
    }
    kit_done(&kit);
}

// Half of the gaps are within the context, so its extra and its whole form are both long.
static void an_old_context_does_not_store_the_gaps(void **state)
{
    struct store_totals before, after;
    struct store_view view;
    struct key key;
    struct kit kit;

    (void)state;
    gaps_make(&kit);
    store_totals(kit.store, &before);
    for (uint32_t i = 1; i < KEYS; i++) {
        struct store_write write = removal(&kit, i, 2 * GAPS + i, 2 * GAPS + i);

        clock_add_run(&write.delta.context, (struct run){NEW, 1, GAPS});
        assert_int_equal(apply(&kit, write), 0);
    }
    store_totals(kit.store, &after);
    assert_in_range(after.memory_bytes - before.memory_bytes, 0, KEYS * GAPS / 10);
    assert_int_equal(kit_checkpoint(&kit), 0);
    replay_gives_the_same_clock(&kit);
    key = kit_key(names[1]);
    assert_int_equal(store_read(kit.store, &key, &kit.arena, &view), 0);
    assert_int_equal(view.object.rest.count, GAPS / 2);
    assert_false(clock_overlaps(&view.object.rest, store_clock(kit.store, SHARD)));
    kit_done(&kit);
}

static void a_page_ends_before_its_contexts_fill_memory(void **state)
{
    struct clock wanted;
    struct store_ask ask = {SHARD, .clock = &wanted, .items_max = 512, .bytes_max = 256 << 10};
    struct store_effects page;
    struct kit kit;
    size_t before;

    (void)state;
    gaps_make(&kit);
    for (uint32_t i = 1; i < KEYS; i++)
        assert_int_equal(apply(&kit, removal(&kit, i, 1, 2 * GAPS + i)), 0);
    wanted = run_of(&kit, NEW, 2 * GAPS + 1, 2 * GAPS + KEYS);
    before = kit.arena.total;
    assert_int_equal(store_missing(kit.store, &ask, &kit.arena, &page), 0);
    assert_true(page.more && page.count > 0);
    assert_int_equal(page.items[0].item.object.rest.count, GAPS);
    assert_in_range(kit.arena.total - before, 0, 8 << 20);
    kit_done(&kit);
}

// Two keys are deleted in turn, so each has too many runs for a message.
static void a_hot_key_is_given_with_its_wanted_dots(void **state)
{
    enum { WRITES = 2 * STORE_ITEM_RUNS_MAX + 100 };
    struct clock wanted, unwanted, none = {0};
    struct store_ask ask = {.shard = SHARD, .clock = &wanted, .items_max = 9, .bytes_max = 1 << 20};
    struct store_effects page;
    struct kit kit;

    (void)state;
    kit_begin(&kit);
    for (uint32_t i = 1; i <= WRITES; i++)
        assert_int_equal(apply(&kit, removal(&kit, i % 2, 1, i)), 0);
    wanted = run_of(&kit, NEW, 1, 10);
    unwanted = run_of(&kit, NEW, 11, WRITES);
    assert_int_equal(store_missing(kit.store, &ask, &kit.arena, &page), 0);
    assert_true(page.below_floor);

    ask.unwanted = &unwanted;
    assert_int_equal(store_missing(kit.store, &ask, &kit.arena, &page), 0);
    assert_true(page.omits_dots && !page.below_floor && !page.more);
    assert_int_equal(page.count, 2);
    assert_int_equal(page.items[0].dots.count, 5);
    clock_join(&page.items[0].dots, &page.items[1].dots);
    assert_true(clock_equal(&page.items[0].dots, &wanted));

    // A transfer still names both, because its receiver must learn what the deletes removed.
    ask.clock = &none;
    assert_int_equal(store_fill_page(kit.store, &ask, &kit.arena, &page), 0);
    assert_true(page.omits_dots && !page.below_floor);
    assert_int_equal(page.count, 2);
    assert_int_equal(page.items[0].dots.count + page.items[1].dots.count, 0);
    kit_done(&kit);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(carried_versions_do_not_scatter_the_clock),
        cmocka_unit_test(a_commit_decides_once),
        cmocka_unit_test(a_delta_without_dots_stands_for_its_versions),
        cmocka_unit_test(a_deferred_item_stays_in_its_context),
        cmocka_unit_test(a_full_clock_takes_what_adds_no_run),
        cmocka_unit_test(a_record_does_not_store_the_gaps),
        cmocka_unit_test(an_apply_does_not_copy_the_clock),
        cmocka_unit_test(an_old_context_does_not_store_the_gaps),
        cmocka_unit_test(a_page_ends_before_its_contexts_fill_memory),
        cmocka_unit_test(a_hot_key_is_given_with_its_wanted_dots),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
