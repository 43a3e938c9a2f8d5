// SPDX-License-Identifier: Apache-2.0
// Ordered reads from the index, against a sorted list of what exists.
#include "base/err.h"
#include "base/rng.h"
#include "node/store/index/index.h"
#include "node/store/index/index_state.h"
#include "tests/lib/store_kit.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { RECORDS = 600, GROUPS = 3, REST_MAX = 200 };

static const char BUCKET[] = "$table.t";

struct model {
    struct rng rng;
    struct arena arena;
    struct key keys[RECORDS];
    bool exists[RECORDS];
};

static struct key key_of(struct arena *arena, char group, struct slice rest)
{
    struct buffer name = {0};
    struct key key;

    group_encode(slice_of(&group, 1), rest, &name);
    assert_int_equal(key_make(0, KIT_SHARDS, slice_of_text(BUCKET),
                              arena_copy(arena, buffer_slice(&name)), &key),
                     0);
    buffer_done(&name);
    return key;
}

static struct slice rest_of(struct slice key)
{
    return slice_of(key.data + 2, key.size - 2);
}

// Short and long rests with many common prefixes, of which some are empty or end in 0 or 0xff.
static struct slice rest_draw(struct model *model)
{
    static const uint8_t letters[] = {0, 1, 'a', 0xff};
    size_t same = rng_below(&model->rng, 2) ? 0 : rng_below(&model->rng, REST_MAX);
    size_t size = same + rng_below(&model->rng, 6);
    uint8_t *rest = memset(arena_alloc(&model->arena, size + 1), 'a', same);

    for (size_t at = same; at < size; at++)
        rest[at] = letters[rng_below(&model->rng, sizeof letters)];
    return slice_of(rest, size);
}

static void model_init(struct model *model, uint64_t seed)
{
    *model = (struct model){0};
    rng_init(&model->rng, seed);
    for (int count = 0; count < RECORDS;) {
        struct key key = key_of(&model->arena, (char)('g' + count % GROUPS), rest_draw(model));
        bool is_new = true;

        for (int i = 0; i < count; i++)
            is_new &= !slice_equal(model->keys[i].key, key.key);
        if (is_new)
            model->keys[count++] = key;
    }
}

static void change(struct kit *kit, const struct key *key, bool exists)
{
    struct version version = {.dot = store_mint(kit->store, key->shard), .value = key->key};
    struct delta delta = {.versions = &version,
                          .count = exists,
                          .context = clock_in(&kit->arena),
                          .dots = clock_in(&kit->arena)};
    uint64_t position;

    clock_copy(&delta.context, store_clock(kit->store, key->shard));
    clock_add(&delta.context, version.dot);
    clock_add(&delta.dots, version.dot);
    assert_int_equal(store_apply(kit->store, key, &delta, &kit->arena, &position), 0);
    kit_turn(kit);
}

static void wait_ms(struct kit *kit, uint64_t ms)
{
    for (uint64_t end = kit->now_ms + ms; kit->now_ms < end; kit->now_ms += 5)
        kit_turn(kit);
}

static void kit_indexed(struct kit *kit)
{
    kit_init(kit, 1 << 20);
    kit_crash(kit, DISK_CRASH_TEAR);
    kit->settings.indexed = true;
    kit->settings.recount_ms = 60000;
    assert_int_equal(kit_open(kit), 0);
    wait_ms(kit, 100);
}

static struct store_range range_of(const struct key *key, uint32_t items_max)
{
    return (struct store_range){.shard = key->shard,
                                .bucket = key->bucket,
                                .group = slice_of(key->key.data, 2),
                                .items_max = items_max,
                                .bytes_max = 2000};
}

// ---- pages --------------------------------------------------------------------------------------

static int slice_order(const void *a, const void *b)
{
    return slice_compare(*(const struct slice *)a, *(const struct slice *)b);
}

static struct slice position_of(struct model *model, const struct store_range *range,
                                struct slice name)
{
    struct key key = key_of(&model->arena, (char)name.data[1], rest_of(name));

    return range->group.size ? rest_of(key.key) : span_table_position(&key, &model->arena);
}

static void pages_compare(struct kit *kit, struct model *model, struct store_range range)
{
    struct slice wanted[RECORDS];
    size_t count = 0, at = 0;
    struct store_page page;
    struct slice cursor;

    for (int i = 0; i < RECORDS; i++) {
        struct slice key = model->keys[i].key;

        if (!model->exists[i] || (range.group.size && key.data[1] != range.group.data[1]))
            continue;
        wanted[count] = position_of(model, &range, key);
        count += span_has(&range.span, wanted[count]);
    }
    qsort(wanted, count, sizeof *wanted, slice_order);
    do {
        assert_int_equal(store_range(kit->store, &range, &kit->arena, &page), 0);
        assert_true(page.count <= range.items_max && at + page.count <= count);
        cursor = (struct slice){0};
        for (uint32_t i = 0; i < page.count; i++, at++) {
            struct slice position = position_of(model, &range, page.items[i].key);

            assert_true(slice_equal(position, wanted[range.span.reverse ? count - 1 - at : at]));
            cursor = span_cursor(&range.span, position, &model->arena);
        }
        span_resume(&range.span, cursor);
        kit_turn(kit);
    } while (page.more);
    assert_int_equal(at, count);
}

static void span_compare(struct kit *kit, struct model *model)
{
    const struct key *key = &model->keys[rng_below(&model->rng, RECORDS)];
    struct store_range range = range_of(key, 1 + (uint32_t)rng_below(&model->rng, 30));

    if (rng_below(&model->rng, 4) == 0)
        range.group = (struct slice){0};
    range.span.reverse = range.group.size && rng_below(&model->rng, 2);
    if (rng_below(&model->rng, 2))
        range.span.from = position_of(model, &range, key->key);
    if (rng_below(&model->rng, 2))
        range.span.to =
            position_of(model, &range, model->keys[rng_below(&model->rng, RECORDS)].key);
    pages_compare(kit, model, range);
}

static void spans_follow_changes(void **state)
{
    static struct model model;
    struct kit kit;

    (void)state;
    for (uint64_t seed = 1; seed <= 4; seed++) {
        model_init(&model, seed);
        kit_indexed(&kit);
        for (int step = 0; step < 3000; step++) {
            size_t i = rng_below(&model.rng, RECORDS);

            model.exists[i] = rng_below(&model.rng, 4) > 0;
            change(&kit, &model.keys[i], model.exists[i]);
            kit.now_ms += 1;
            if (rng_below(&model.rng, 400) == 0)
                assert_int_equal(kit_checkpoint(&kit), 0);
            if (rng_below(&model.rng, 25) == 0)
                span_compare(&kit, &model);
        }
        kit_done(&kit);
        arena_done(&model.arena);
    }
}

// ---- deleted names ------------------------------------------------------------------------------

static struct key key_numbered(struct arena *arena, int number)
{
    return key_of(arena, 'g', slice_of_text(arena_text(arena, "%05d", number)));
}

// The first page ends among the deleted names, at a key that is proven absent.
static void deleted_names_are_purged(void **state)
{
    enum { MANY = 5000 };
    struct arena arena = {0};
    struct key last = key_numbered(&arena, MANY);
    struct store_range range = range_of(&last, 10);
    struct store_page page;
    struct kit kit;

    (void)state;
    for (int checkpoints = 0; checkpoints < 3; checkpoints++) {
        kit_indexed(&kit);
        change(&kit, &last, true);
        for (int i = 0; i < 2 * MANY; i++) {
            struct key key = key_numbered(&arena, i % MANY);

            change(&kit, &key, i < MANY);
            if (i % MANY == MANY - 1 && i / MANY < checkpoints)
                assert_int_equal(kit_checkpoint(&kit), 0);
        }
        assert_int_equal(store_range(kit.store, &range, &kit.arena, &page), 0);
        assert_true(page.more && page.count == 1 && page.items[0].object.count == 0);
        assert_true(slice_is(rest_of(page.items[0].key), "04096"));
        wait_ms(&kit, 1000);
        assert_int_equal(store_range(kit.store, &range, &kit.arena, &page), 0);
        assert_true(!page.more && page.count == 1 && slice_equal(page.items[0].key, last.key));
        kit_done(&kit);
    }
    arena_done(&arena);
}

// Each page merges more of the memtable's notes, which no page may show.
static void many_notes_stay_in_order(void **state)
{
    enum { MANY = 45000, STRIDE = 7919 };
    struct arena arena = {0};
    struct key key = key_numbered(&arena, 0);
    struct store_range range = range_of(&key, 1000);
    struct store_page page;
    struct kit kit;

    (void)state;
    kit_indexed(&kit);
    for (int i = 0; i < MANY; i++) {
        key = key_numbered(&arena, i * STRIDE % MANY);
        change(&kit, &key, true);
    }
    range.bytes_max = SIZE_MAX;
    for (int number = 0; number < MANY;) {
        range.span.from = rest_of(key_numbered(&arena, number).key);
        assert_int_equal(store_range(kit.store, &range, &kit.arena, &page), 0);
        assert_int_equal(page.count, 1000);
        for (uint32_t i = 0; i < page.count; i++)
            assert_true(slice_equal(page.items[i].key, key_numbered(&arena, number++).key));
    }
    assert_true(kit.store->index->active.joined > MANY);
    kit_done(&kit);
    arena_done(&arena);
}

// ---- what the index cannot know -----------------------------------------------------------------

// Both while the index has the name, and after it was rebuilt without it.
static void lost_records_fail_the_page(void **state)
{
    struct arena arena = {0};
    struct key key = key_numbered(&arena, 1);
    struct store_range range = range_of(&key, 10);
    uint8_t bytes[TREE_KEY_SIZE];
    struct slice tree_key = slice_of(bytes, sizeof bytes);
    struct store_page page;
    struct kit kit;

    (void)state;
    key_tree(&key, bytes);
    for (int round = 0; round < 4; round++) {
        kit_indexed(&kit);
        change(&kit, &key, true);
        assert_int_equal(kit_checkpoint(&kit), 0);
        assert_true(round & 1 ? tree_memory_flip(kit.tree, TREE_OBJECTS, tree_key, 20)
                              : tree_memory_hide(kit.tree, tree_key, tree_key) == 1);
        if (round & 2)
            index_give_up(kit.store);
        wait_ms(&kit, 100);
        assert_int_equal(store_range(kit.store, &range, &kit.arena, &page), ERR_DAMAGED);
        kit_done(&kit);
    }
    arena_done(&arena);
}

static void a_record_that_reappears_enters_the_index(void **state)
{
    struct arena arena = {0};
    struct key key = key_numbered(&arena, 1);
    struct store_range range = range_of(&key, 10);
    uint8_t bytes[TREE_KEY_SIZE];
    struct slice tree_key = slice_of(bytes, sizeof bytes);
    struct store_broken broken;
    struct store_page page;
    struct kit kit;

    (void)state;
    key_tree(&key, bytes);
    kit_indexed(&kit);
    change(&kit, &key, true);
    assert_int_equal(kit_checkpoint(&kit), 0);
    assert_int_equal(tree_memory_hide(kit.tree, tree_key, tree_key), 1);
    index_give_up(kit.store);
    wait_ms(&kit, 100);
    tree_memory_show(kit.tree);
    assert_true(store_broken_next(kit.store, key.shard, NULL, &broken));
    assert_int_equal(store_broken_whole(kit.store, &broken), 0);
    assert_int_equal(store_range(kit.store, &range, &kit.arena, &page), 0);
    assert_int_equal(page.count, 1);
    assert_int_equal(kit_checkpoint(&kit), 0);
    assert_int_equal(store_range(kit.store, &range, &kit.arena, &page), 0);
    assert_int_equal(page.count, 1);
    kit_done(&kit);
    arena_done(&arena);
}

static void the_check_finds_a_missing_name(void **state)
{
    struct arena arena = {0};
    struct key key = key_numbered(&arena, 1);
    struct store_range range = range_of(&key, 10);
    struct store_page page;
    struct kit kit;

    (void)state;
    kit_indexed(&kit);
    kit.store->index->state = INDEX_OFF;
    change(&kit, &key, true);
    kit.store->index->state = INDEX_WHOLE;
    assert_int_equal(kit_checkpoint(&kit), 0);
    assert_int_equal(store_range(kit.store, &range, &kit.arena, &page), 0);
    assert_int_equal(page.count, 0);
    wait_ms(&kit, kit.settings.recount_ms + 1000);
    assert_int_equal(store_range(kit.store, &range, &kit.arena, &page), 0);
    assert_int_equal(page.count, 1);
    kit_done(&kit);
    arena_done(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(spans_follow_changes),
        cmocka_unit_test(deleted_names_are_purged),
        cmocka_unit_test(many_notes_stay_in_order),
        cmocka_unit_test(lost_records_fail_the_page),
        cmocka_unit_test(a_record_that_reappears_enters_the_index),
        cmocka_unit_test(the_check_finds_a_missing_name),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
