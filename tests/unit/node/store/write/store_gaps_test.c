// SPDX-License-Identifier: Apache-2.0
// Replicas whose shard clock has many gaps.
#include "base/err.h"
#include "tests/lib/store_kit.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

enum { SEGMENT = 4 << 20, SHARD = 0, SOURCE = 70, OTHER = 71, WRITER = 72, FEW = 200 };

static struct clock range_of(struct kit *kit, uint64_t actor, uint64_t first, uint64_t last)
{
    struct clock clock = clock_in(&kit->arena);

    clock_add_run(&clock, (struct run){actor, first, last});
    return clock;
}

// Returns the next key of SHARD after the number *number.
static struct key key_next(int *number, char name[16])
{
    struct key key;

    do {
        key = kit_key_number(++*number, name);
    } while (key.shard != SHARD);
    return key;
}

static void apply(struct kit *kit, int after, struct clock context, struct clock dots)
{
    char name[16];
    struct key key = key_next(&after, name);
    struct delta delta = {.context = context, .dots = dots};
    uint64_t position;

    assert_int_equal(store_apply(kit->store, &key, &delta, &kit->arena, &position), 0);
    kit_turn(kit);
}

static void runs_add(struct kit *kit, uint64_t count)
{
    struct clock dots = clock_in(&kit->arena);

    for (uint64_t i = 1; i <= count; i++)
        clock_add(&dots, (struct dot){OTHER, 2 * i});
    apply(kit, 1000000, dots, dots);
}

static bool has_rests_later(struct kit *kit)
{
    struct store_shard shard;

    for (int i = 0; i < 10; i++)
        kit_turn(kit);
    store_shard(kit->store, SHARD, &shard);
    return shard.rests;
}

// Leaves a record whose extra context the shard clock covers, in the memtable or the data file.
static void rest_leave(struct kit *kit, uint64_t runs, bool is_checkpointed)
{
    kit_init(kit, SEGMENT);
    runs_add(kit, runs - 1);
    apply(kit, 0, range_of(kit, WRITER, 1, 2), range_of(kit, WRITER, 2, 2));
    if (is_checkpointed)
        assert_int_equal(kit_checkpoint(kit), 0);
    apply(kit, 1000, range_of(kit, WRITER, 1, 1), range_of(kit, WRITER, 1, 1));
    assert_int_equal(store_clock(kit->store, SHARD)->count, runs);
}

static void a_fragmented_replica_is_stripped_once_it_is_complete(void **state)
{
    uint64_t position;
    struct kit kit;

    (void)state;
    for (int is_checkpointed = 0; is_checkpointed < 2; is_checkpointed++) {
        rest_leave(&kit, 16, is_checkpointed);
        assert_false(has_rests_later(&kit));
        kit_done(&kit);

        rest_leave(&kit, 17, is_checkpointed);
        assert_true(has_rests_later(&kit));
        assert_int_equal(store_set_born(kit.store, SHARD, &position), 0);
        assert_false(has_rests_later(&kit));
        kit_done(&kit);

        rest_leave(&kit, 17, is_checkpointed);
        apply(&kit, 1000, range_of(&kit, OTHER, 3, 3), range_of(&kit, OTHER, 3, 3));
        assert_false(has_rests_later(&kit));
        kit_done(&kit);
    }
}

static int items_compare(const void *left, const void *right)
{
    const struct store_item *a = left, *b = right;

    return memcmp(a->tree_key, b->tree_key, TREE_KEY_SIZE);
}

// Copies keys with every fourth dot of SOURCE, and leaves the transfer open.
static void copy_partly(struct kit *kit, uint32_t count)
{
    struct store_item *items = calloc(count, sizeof *items);
    struct version *versions = calloc(count, sizeof *versions);
    char(*names)[16] = calloc(count, sizeof *names);
    struct run run = {SOURCE, 1, 4 * (uint64_t)count};
    struct clock start = {&run, 1, 1, NULL}, none = {0};
    uint64_t position;
    int number = 0;

    for (uint32_t i = 0; i < count; i++) {
        struct key key = key_next(&number, names[i]);

        versions[i] = (struct version){.dot = {SOURCE, 4 * i + 1}, .value = slice_of_text("v")};
        items[i] = (struct store_item){key.bucket, key.key, .object = {&versions[i], 1, {0}}};
        key_tree(&key, items[i].tree_key);
    }
    qsort(items, count, sizeof *items, items_compare);
    assert_int_equal(store_fill_begin(kit->store, SHARD, &start, &position), 0);
    for (uint32_t i = 0; i < count; i++) {
        struct store_filled filled = {SHARD, &start, &items[i], &none, false};
        int err;

        while ((err = store_fill_item(kit->store, &filled, &position)) == ERR_OVERLOADED)
            kit_turn(kit);
        assert_int_equal(err, 0);
    }
    kit_turn(kit);
    free(names);
    free(versions);
    free(items);
}

// Makes a transfer from a source that has no keys, and whose clock is 1..last of the actor.
static int transfer(struct kit *kit, uint64_t actor, uint64_t last)
{
    struct run run = {actor, 1, last};
    struct clock start = {&run, 1, 1, NULL};
    uint64_t position;
    int err;

    assert_int_equal(store_fill_begin(kit->store, SHARD, &start, &position), 0);
    do {
        kit_turn(kit);
        err = store_fill_end(kit->store, SHARD, &start, &position);
    } while (err == ERR_AGAIN);
    return err;
}

// The second source lacks the copied keys, and the clock has `runs` runs already.
static void deferral_check(uint32_t copied, uint32_t runs)
{
    struct store_shard shard;
    struct kit kit;

    kit_init(&kit, SEGMENT);
    copy_partly(&kit, copied);
    runs_add(&kit, runs);
    assert_int_equal(transfer(&kit, WRITER, 1), 0);
    assert_in_range(store_clock(kit.store, SHARD)->count, runs - 1, runs + 1);

    kit_crash(&kit, DISK_CRASH_KEEP);
    assert_int_equal(kit_open(&kit), 0);
    store_shard(kit.store, SHARD, &shard);
    assert_int_equal(shard.keys, copied);
    kit_done(&kit);
}

static void copied_keys_add_no_runs_to_a_fragmented_clock(void **state)
{
    (void)state;
    deferral_check(FEW, CLOCK_RUNS_MAX / 2 - 10);
    deferral_check(80000, CLOCK_RUNS_MAX / 8);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_fragmented_replica_is_stripped_once_it_is_complete),
        cmocka_unit_test(copied_keys_add_no_runs_to_a_fragmented_clock),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
