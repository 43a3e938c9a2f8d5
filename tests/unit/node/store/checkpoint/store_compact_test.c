// SPDX-License-Identifier: Apache-2.0
// When a compaction runs, what it waits for, how it takes turns, and what is told of it; over a
// tree in memory, whose steps copy nothing but can last and can fail.
#include "base/err.h"
#include "node/store/checkpoint/checkpointer.h"
#include "node/store/memory/state.h"
#include "tests/lib/store_kit.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { SEGMENT = 64 << 10, KEYS = 50, TURNS_MAX = 20 };

static struct compaction told(const struct kit *kit)
{
    struct compaction compaction;

    store_compaction(kit->store, &compaction);
    return compaction;
}

static int put_number(struct kit *kit, int number, size_t size)
{
    static uint8_t value[8192];
    char name[16];

    snprintf(name, sizeof name, "k%d", number);
    memset(value, 'v', sizeof value);
    return kit_put(kit, name, slice_of(value, size));
}

static void begin(struct kit *kit)
{
    kit_init(kit, SEGMENT);
    for (int i = 0; i < KEYS; i++)
        assert_int_equal(put_number(kit, i, 100), 0);
    kit_turn(kit);
}

static void keys_check(struct kit *kit)
{
    for (int i = 0; i < KEYS; i++) {
        char name[16];

        snprintf(name, sizeof name, "k%d", i);
        assert_true(strlen(kit_get(kit, name)) >= 100);
        arena_reset(&kit->arena);
    }
}

static void ends(struct kit *kit, enum compaction_state state, int err)
{
    for (int i = 0; i < TURNS_MAX && told(kit).state == COMPACTION_RUNNING; i++)
        kit_turn(kit);
    assert_int_equal(kit->err, 0);
    assert_int_equal(told(kit).state, state);
    assert_int_equal(told(kit).err, err);
    assert_int_equal(told(kit).text.size > 0, err != 0);
    keys_check(kit);
}

// Asks, and leaves the copy unfinished.
static void hold(struct kit *kit)
{
    begin(kit);
    assert_int_equal(kit_checkpoint(kit), 0);
    tree_memory_eager(kit->tree, false);
    store_compact(kit->store);
    kit_turn(kit);
    assert_true(tree_memory_waiting(kit->tree));
    assert_true(compact_copying(kit->store));
}

static void test_a_checkpoint_comes_first(void **state)
{
    struct kit kit;

    (void)state;
    begin(&kit);
    assert_int_equal(told(&kit).state, COMPACTION_IDLE);
    assert_int_equal(kit.store->checkpoints, 0);
    store_compact(kit.store);
    assert_int_equal(told(&kit).state, COMPACTION_RUNNING);
    ends(&kit, COMPACTION_DONE, 0);
    assert_int_equal(kit.store->checkpoints, 1);
    assert_true(told(&kit).bytes_after > 0);

    // Nothing was written since: there is nothing to wait for.
    store_compact(kit.store);
    ends(&kit, COMPACTION_DONE, 0);
    assert_int_equal(kit.store->checkpoints, 1);
    assert_true(told(&kit).bytes_before == told(&kit).bytes_after);
    kit_crash(&kit, DISK_CRASH_LOSE);
    assert_int_equal(kit_open(&kit), 0);
    assert_int_equal(told(&kit).state, COMPACTION_IDLE);
    keys_check(&kit);
    kit_done(&kit);
}

static void test_no_checkpoint_runs_beside_it(void **state)
{
    struct kit kit;

    (void)state;
    hold(&kit);
    store_compact(kit.store); // there is one
    assert_int_equal(put_number(&kit, 1, 200), 0);
    store_checkpoint(kit.store);
    for (int i = 0; i < 5; i++)
        kit_turn(&kit);
    assert_int_equal(told(&kit).state, COMPACTION_RUNNING);
    assert_int_equal(kit.store->checkpoint.state, CHECKPOINT_IDLE);
    assert_int_equal(told(&kit).elapsed_ms, 6);
    assert_true(tree_memory_complete(kit.tree));
    ends(&kit, COMPACTION_DONE, 0);
    tree_memory_eager(kit.tree, true);
    assert_int_equal(kit_checkpoint(&kit), 0);
    keys_check(&kit);
    kit_done(&kit);
}

static void put_range(struct kit *kit, int from, int to)
{
    for (int i = from; i < to; i++) {
        assert_int_equal(put_number(kit, i, 2000), 0);
        kit_turn(kit);
    }
}

static void test_it_takes_turns_with_checkpoints(void **state)
{
    struct kit kit;

    (void)state;
    begin(&kit);
    put_range(&kit, 0, 100);
    store_compact(kit.store);
    for (int i = 0; i < 1000 && told(&kit).state == COMPACTION_RUNNING; i++) {
        store_checkpoint(kit.store); // one is always due
        put_range(&kit, i % 100, i % 100 + 1);
    }
    assert_int_equal(told(&kit).state, COMPACTION_DONE);
    assert_true(kit.store->checkpoints > 10);
    kit_done(&kit);
}

static void delete_range(struct kit *kit, int from, int to)
{
    for (int i = from; i < to; i++) {
        char name[16];

        snprintf(name, sizeof name, "k%d", i);
        assert_int_equal(kit_delete(kit, name), 0);
        kit_turn(kit);
    }
}

// Whether a compaction starts within so many seconds.
static bool starts_within(struct kit *kit, int seconds)
{
    for (int i = 0; i < seconds && told(kit).state != COMPACTION_RUNNING; i++) {
        kit->now_ms += 1000;
        kit_turn(kit);
    }
    return told(kit).state == COMPACTION_RUNNING;
}

static void begin_reclaiming(struct kit *kit)
{
    begin(kit);
    kit->store->settings.reclaim_bytes = kit->settings.reclaim_bytes = 64 << 10;
    kit->store->settings.retry_ms = kit->settings.retry_ms = store_settings_default().retry_ms;
}

static void test_deletes_force_no_checkpoint_under_load(void **state)
{
    uint64_t checkpoints;
    struct kit kit;

    (void)state;
    begin_reclaiming(&kit);
    kit.store->settings.memtable_bytes = 2 << 20;
    put_range(&kit, 0, 300);
    assert_int_equal(kit_checkpoint(&kit), 0);
    (void)starts_within(&kit, 1);
    checkpoints = kit.store->checkpoints;
    delete_range(&kit, 200, 300);
    for (int round = 0; round < 3; round++) {
        put_range(&kit, 0, 50);
        (void)starts_within(&kit, 3);
    }
    assert_int_equal(kit.store->checkpoints, checkpoints);
    (void)starts_within(&kit, 6);
    assert_int_equal(kit.store->checkpoints, checkpoints + 1);
    kit_done(&kit);
}

static void test_it_starts_when_half_is_deleted(void **state)
{
    struct kit kit;

    (void)state;
    begin_reclaiming(&kit);
    for (int round = 0; round < 3; round++) { // overwrites leave half of the file free
        put_range(&kit, 0, 300);
        assert_int_equal(kit_checkpoint(&kit), 0);
        assert_false(starts_within(&kit, 3));
    }
    delete_range(&kit, 200, 300);
    assert_false(starts_within(&kit, 9));
    delete_range(&kit, KEYS, 200);
    assert_true(starts_within(&kit, 9));
    tree_memory_fail(kit.tree, 1, ERR_DISK_FULL, false);
    ends(&kit, COMPACTION_FAILED, ERR_DISK_FULL);
    assert_false(starts_within(&kit, 50));
    assert_true(starts_within(&kit, 20));
    store_compact(kit.store); // an operator's request restarts it
    assert_int_equal(kit.store->checkpointer->compact.phase, COMPACT_WANTED);
    ends(&kit, COMPACTION_DONE, 0);
    assert_false(starts_within(&kit, 200));
    kit_done(&kit);
}

// Overwrites leave as many free pages as they have written.
static void burst(struct kit *kit, int keys)
{
    put_range(kit, 0, keys);
    assert_int_equal(kit_checkpoint(kit), 0);
}

static void test_packing_waits_until_the_store_has_settled(void **state)
{
    struct kit kit;

    (void)state;
    begin_reclaiming(&kit);
    for (int i = 0; i < 4; i++)
        burst(&kit, 120);
    for (int i = 0; i < 60; i++) { // checkpoints need the free pages
        burst(&kit, 1);
        assert_false(starts_within(&kit, 1));
    }
    kit.store->settings.reclaim_bytes = 0;
    assert_false(starts_within(&kit, 100));
    kit.store->settings.reclaim_bytes = 1 << 20;
    assert_false(starts_within(&kit, 100));
    kit.store->settings.reclaim_bytes = 1;
    kit.store->checkpointer->compression.is_rewriting = true; // that pass can take hours
    kit.store->checkpointer->compression.step_ms = UINT64_MAX;
    assert_true(starts_within(&kit, 31));
    ends(&kit, COMPACTION_DONE, 0);
    assert_false(starts_within(&kit, 200));
    kit_done(&kit);
}

// Each burst leaves enough free pages for a compaction, but does not pay for one.
static void test_packing_keeps_its_budget_across_restarts(void **state)
{
    uint64_t share;
    struct kit kit;

    (void)state;
    begin_reclaiming(&kit);
    burst(&kit, 120);
    for (int i = 0; i < 40; i++) {
        burst(&kit, 40);
        if (starts_within(&kit, 60))
            ends(&kit, COMPACTION_DONE, 0);
        assert_int_equal(store_close(kit.store), 0);
        assert_int_equal(kit_open(&kit), 0);
    }
    share = (store_end(kit.store) + kit.tree->written_bytes) / 4;
    assert_in_range(kit.tree->copied_bytes, share / 3, share + kit.store->room.live);
    kit_done(&kit);
}

// A step that hangs must not take all memory.
static void test_puts_are_bounded_meanwhile(void **state)
{
    struct kit kit;
    int err = 0;

    (void)state;
    hold(&kit);
    kit.store->settings.memtable_bytes = 64 << 10;
    for (int i = 0; i < 1000 && !err; i++) {
        err = put_number(&kit, i % KEYS, 8000);
        kit_turn(&kit);
    }
    assert_int_equal(err, ERR_OVERLOADED);
    assert_true(memtable_bytes(kit.store->active) < 64 << 11);
    tree_memory_eager(kit.tree, true);
    ends(&kit, COMPACTION_DONE, 0);
    assert_int_equal(store_refusal(kit.store), 0);
    kit_done(&kit);
}

static void test_failures_change_nothing(void **state)
{
    static const int errors[] = {ERR_DISK_FULL, ERR_IO, ERR_DAMAGED, ERR_READ_ONLY, ERR_NOT_FOUND};
    struct kit kit;

    (void)state;
    begin(&kit);
    assert_int_equal(kit_checkpoint(&kit), 0);
    for (size_t i = 0; i < sizeof errors / sizeof *errors; i++) {
        tree_memory_fail(kit.tree, 1, errors[i], false);
        store_compact(kit.store);
        ends(&kit, COMPACTION_FAILED, errors[i] == ERR_NOT_FOUND ? ERR_IO : errors[i]);
        assert_int_equal(put_number(&kit, (int)i, 300), 0);
        assert_int_equal(kit_checkpoint(&kit), 0);
    }
    store_compact(kit.store);
    ends(&kit, COMPACTION_DONE, 0);
    kit_done(&kit);
}

// A checkpoint that waits for room would be waited for in vain.
static void test_a_full_disk_ends_the_wait(void **state)
{
    struct kit kit;

    (void)state;
    begin(&kit);
    tree_memory_fail(kit.tree, 1, ERR_DISK_FULL, true);
    store_compact(kit.store);
    ends(&kit, COMPACTION_FAILED, ERR_DISK_FULL);
    tree_memory_fail(kit.tree, 0, 0, false);
    kit_done(&kit);
}

static void test_the_store_is_closed_meanwhile(void **state)
{
    struct kit kit;

    (void)state;
    hold(&kit);
    assert_int_equal(store_close(kit.store), 0);
    tree_memory_eager(kit.tree, true);
    assert_int_equal(kit_open(&kit), 0);
    assert_true(kit.found.clean);
    keys_check(&kit);

    // While the checkpoint is under way that comes first.
    tree_memory_eager(kit.tree, false);
    assert_int_equal(put_number(&kit, 1, 100), 0);
    store_compact(kit.store);
    kit_turn(&kit);
    assert_int_equal(kit.store->checkpointer->compact.phase, COMPACT_WANTED);
    assert_int_equal(store_close(kit.store), 0);
    tree_memory_eager(kit.tree, true);
    assert_int_equal(kit_open(&kit), 0);
    assert_true(kit.found.clean);
    keys_check(&kit);
    kit_done(&kit);
}

// Who closes does not wait for the copy: the next commit is not that of the copy.
static void test_closing_stops_it(void **state)
{
    struct kit kit;

    (void)state;
    hold(&kit);
    assert_int_equal(put_number(&kit, 1, 100), 0);
    tree_memory_fail(kit.tree, 1, ERR_IO, false);
    assert_int_equal(store_close(kit.store), ERR_IO);
    tree_memory_eager(kit.tree, true);
    assert_int_equal(kit_open(&kit), 0);
    keys_check(&kit);
    kit_done(&kit);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_checkpoint_comes_first),
        cmocka_unit_test(test_no_checkpoint_runs_beside_it),
        cmocka_unit_test(test_it_takes_turns_with_checkpoints),
        cmocka_unit_test(test_puts_are_bounded_meanwhile),
        cmocka_unit_test(test_it_starts_when_half_is_deleted),
        cmocka_unit_test(test_packing_waits_until_the_store_has_settled),
        cmocka_unit_test(test_packing_keeps_its_budget_across_restarts),
        cmocka_unit_test(test_failures_change_nothing),
        cmocka_unit_test(test_a_full_disk_ends_the_wait),
        cmocka_unit_test(test_the_store_is_closed_meanwhile),
        cmocka_unit_test(test_closing_stops_it),
        cmocka_unit_test(test_deletes_force_no_checkpoint_under_load),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
