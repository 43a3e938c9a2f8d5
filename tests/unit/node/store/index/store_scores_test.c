// SPDX-License-Identifier: Apache-2.0
// Reads of a sorted set from the index, by score and by name, against a table of its scores.
#include "base/err.h"
#include "base/rng.h"
#include "node/data/sorted/score.h"
#include "node/store/index/index_merge.h"
#include "node/store/read/dictionaries.h"
#include "tests/lib/store_kit.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { MEMBERS = 120, SCORES = 16 };

static struct kit kit;
static struct arena arena;

static struct key key_of(int member)
{
    struct slice name = slice_of_text(arena_text(&arena, "\1gz%05d", member));
    struct key key;

    assert_int_equal(key_make(0, KIT_SHARDS, slice_of_text("$redis.0"), name, &key), 0);
    return key;
}

// A negative score deletes the member.
static void change(int member, int score, bool is_sibling)
{
    struct key key = key_of(member);
    const uint8_t value[] = {0, (uint8_t)('0' + score / 10), (uint8_t)('0' + score % 10)};
    struct version version = {.dot = store_mint(kit.store, key.shard),
                              .value = slice_of(value, sizeof value)};
    struct delta delta = {.versions = &version,
                          .count = score >= 0,
                          .context = clock_in(&kit.arena),
                          .dots = clock_in(&kit.arena)};
    uint64_t position;

    if (!is_sibling)
        clock_copy(&delta.context, store_clock(kit.store, key.shard));
    clock_add(&delta.context, version.dot);
    clock_add(&delta.dots, version.dot);
    assert_int_equal(store_apply(kit.store, &key, &delta, &kit.arena, &position), 0);
    kit_turn(&kit);
}

static void index_await(void)
{
    for (; kit.store->index->state != INDEX_WHOLE; kit.now_ms += 5)
        kit_turn(&kit);
}

static void restart(void)
{
    kit_turn(&kit);
    kit_crash(&kit, DISK_CRASH_TEAR);
    kit.settings.indexed = true;
    assert_int_equal(kit_open(&kit), 0);
    index_await();
}

static int setup(void **state)
{
    (void)state;
    kit_init(&kit, 1 << 20);
    restart();
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    kit_done(&kit);
    arena_done(&arena);
    return 0;
}

// Places number the members by name, or the pairs of a score and a member.
static struct slice position_of(int place, bool by_score)
{
    int score = place / MEMBERS;

    if (!by_score)
        return slice_of_text(arena_text(&arena, "z%05d", place));
    return score_position(&arena, score,
                          slice_of_text(arena_text(&arena, "%05d", place % MEMBERS)));
}

static struct store_page page_read(int from, int to, bool by_score, bool reverse, uint32_t items)
{
    struct key key = key_of(0);
    struct store_range range = {
        .shard = key.shard,
        .bucket = key.bucket,
        .group = slice_of(key.key.data, 2),
        .span = {position_of(from, by_score), position_of(to, by_score), reverse},
        .items_max = items,
        .bytes_max = SIZE_MAX,
        .by_score = by_score};
    struct store_page page;

    assert_int_equal(store_range(kit.store, &range, &kit.arena, &page), 0);
    return page;
}

// `scores` has a bit for each score of each member.
static void page_compare(const unsigned *scores, struct rng *rng)
{
    bool by_score = rng_below(rng, 2), reverse = rng_below(rng, 2);
    int places = by_score ? MEMBERS * SCORES : MEMBERS;
    int from = (int)rng_below(rng, (uint64_t)places),
        to = from + (int)rng_below(rng, (uint64_t)(places + 1 - from));
    uint32_t items = 1 + (uint32_t)rng_below(rng, 12), count = 0;
    struct store_page page = page_read(from, to, by_score, reverse, items);

    for (int i = from; i < to && count < items; i++) {
        int place = reverse ? from + to - 1 - i : i;
        struct slice key;

        if (!(scores[place % MEMBERS] & (by_score ? 1u << place / MEMBERS : ~0u)))
            continue;
        assert_true(count < page.count);
        key = page.items[count++].key;
        assert_true(
            slice_equal(slice_of(key.data + 2, key.size - 2), position_of(place, by_score)));
    }
    assert_int_equal(page.count, count);
}

static void pages_follow_changes(void **state)
{
    unsigned scores[MEMBERS] = {0};
    int steps_with_gaps = 0;
    struct rng rng;

    (void)state;
    rng_init(&rng, 1);
    for (int step = 1; step <= 12000; step++) {
        int member = (int)rng_below(&rng, MEMBERS);
        bool deletes = rng_below(&rng, 10) < (step / 700 % 2 ? 9 : 1);
        bool is_sibling = !deletes && rng_below(&rng, 4) == 0;
        int score = deletes ? -1 : (int)rng_below(&rng, SCORES);

        change(member, score, is_sibling);
        scores[member] = deletes ? 0 : scores[member] * is_sibling | 1u << score;
        kit.now_ms += 1;
        if (rng_below(&rng, 500) == 0)
            assert_int_equal(kit_checkpoint(&kit), 0);
        if (step % 2900 == 0)
            index_give_up(kit.store);
        if (step % 4700 == 0)
            restart();
        if (kit.store->index->state == INDEX_WHOLE && step % 3 == 0)
            page_compare(scores, &rng);
        steps_with_gaps += kit.store->index->gaps.count > 1;
        arena_reset(&arena);
    }
    assert_true(steps_with_gaps > 3000);
}

// A page ends early after 4,096 deleted names, so these reads succeed only if they skip them.
static void pops_do_not_pass_earlier_pops(void **state)
{
    enum { MANY = 9000 };

    (void)state;
    for (int i = 0; i < MANY; i++)
        change(i, 1, false);
    for (int i = 0; i < MANY; i++) {
        int member = i % 2 ? MANY - 1 - i / 2 : i / 2;
        struct store_item *item = page_read(0, 2 * MEMBERS, true, i % 2, 1).items;

        assert_true(
            slice_equal(alias_resolve(&arena, item->bucket, item->key), key_of(member).key));
        change(member, -1, false);
    }
    while (page_read(0, MANY, false, false, 1).more)
        kit_turn(&kit);
    assert_int_equal(kit.store->index->purge, PURGE_NONE);
    assert_int_equal(kit.store->index->purge_ms, 0);
}

static void the_least_recently_used_gap_is_evicted(void **state)
{
    struct index_gaps *gaps = &kit.store->index->gaps;

    (void)state;
    for (int i = 0; (uint32_t)i == gaps->count; i++) {
        index_gaps_add(gaps, position_of(2 * i, false), position_of(2 * i + 1, false));
        assert_non_null(index_gaps_find(gaps, position_of(0, false)));
    }
    assert_null(index_gaps_find(gaps, position_of(2, false)));
    assert_non_null(index_gaps_find(gaps, position_of(2 * (int)gaps->count, false)));
    assert_in_range(gaps->bytes, INDEX_GAPS_BYTES / 2, INDEX_GAPS_BYTES);
}

static void settle(void)
{
    for (int i = 0; i < 400; i++)
        kit_turn(&kit);
}

// Fails the commits of a dictionary rotation from the n-th on, crashes, and rebuilds the index.
// Returns whether a commit has failed.
static bool rotation_interrupt(uint32_t n)
{
    enum { AGE_MS = 1000000 };
    struct store_totals totals;
    bool has_failed;

    kit_init(&kit, 1 << 20);
    kit.settings.compresses = kit.settings.compresses_all = true;
    kit.settings.dictionary_bytes = 512;
    kit.settings.dictionary_age_ms = kit.settings.wall_ms = AGE_MS;
    kit.settings.step_bytes = 2000;
    restart();
    for (int i = 0; i < MEMBERS; i++)
        change(i, 1, false);
    assert_int_equal(kit_checkpoint(&kit), 0);
    assert_true(kit.store->dictionaries->used);
    settle();
    kit.settings.wall_ms += 2 * (uint64_t)AGE_MS;
    kit_crash(&kit, DISK_CRASH_LOSE);
    assert_int_equal(kit_open(&kit), 0);
    tree_memory_fail(kit.tree, n, ERR_IO, true);
    settle();
    has_failed = kit.err || kit.store->checkpoint.state != CHECKPOINT_IDLE;
    kit_crash(&kit, DISK_CRASH_LOSE);
    tree_memory_fail(kit.tree, 0, 0, false);
    assert_int_equal(kit_open(&kit), 0);
    index_await();
    store_totals(kit.store, &totals);
    assert_int_equal(totals.unknown, 0);
    assert_int_equal(page_read(0, 2 * MEMBERS, true, false, MEMBERS).count, MEMBERS);
    (void)teardown(NULL);
    return has_failed;
}

static void replaced_records_need_no_dictionary(void **state)
{
    uint32_t n = 1;

    (void)state;
    while (rotation_interrupt(n))
        n++;
    assert_true(n > 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(pages_follow_changes, setup, teardown),
        cmocka_unit_test_setup_teardown(pops_do_not_pass_earlier_pops, setup, teardown),
        cmocka_unit_test_setup_teardown(the_least_recently_used_gap_is_evicted, setup, teardown),
        cmocka_unit_test(replaced_records_need_no_dictionary),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
