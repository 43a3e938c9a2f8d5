// SPDX-License-Identifier: Apache-2.0
// An erased shard that is not cached leaves the data file in slices, and none of its keys returns.
#include "base/err.h"
#include "node/store/read/absence.h"
#include "node/store/tree/cache_memory.h"
#include "tests/lib/store_kit.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { KEYS = 1000, SLICE_KEYS = 3 * 16 };

static struct kit kit;
static struct cache_memory cache;
static uint32_t erased;

static void reopen(void)
{
    assert_int_equal(kit_open(&kit), 0);
}

static void restart(void)
{
    assert_int_equal(store_close(kit.store), 0);
    reopen();
}

// The erased shard is that of "key0".
static int begin(void **state)
{
    char name[16];

    (void)state;
    kit_init(&kit, 1 << 20);
    kit_crash(&kit, DISK_CRASH_KEEP);
    kit.settings.sum_pieces = 1;
    kit.settings.chunk_blocks = 8;
    reopen();
    for (int i = 0; i < KEYS; i++) {
        kit_key_number(i, name);
        assert_int_equal(kit_put(&kit, name, slice_of_text(name)), 0);
    }
    kit.settings.step_bytes = 8192;
    restart();
    cache_memory_init(&cache, 1, 0);
    kit.tree->cache = &cache.cache;
    erased = kit_key("key0").shard;
    assert_int_equal(store_erase(kit.store, erased, &(uint64_t){0}), 0);
    assert_int_equal(store_flush(kit.store), 0);
    return 0;
}

static int end(void **state)
{
    (void)state;
    kit_done(&kit);
    return 0;
}

static uint32_t records_left(void)
{
    struct key_range range = shard_range(erased, KIT_SHARDS);
    struct tree_sum sum;

    assert_int_equal(kit.tree->calls->sum(kit.tree, &range, UINT32_MAX, &sum), 0);
    return sum.count;
}

static void assert_contents(void)
{
    struct key_range all = shard_range(0, 1);
    uint32_t broken;
    char name[16];

    for (int i = 1; i < KEYS; i++) {
        bool is_erased = kit_key_number(i, name).shard == erased;

        assert_string_equal(kit_get(&kit, name), is_erased ? "" : name);
    }
    assert_int_equal(absence_check_range(kit.store, &all, &broken), 0);
    assert_false(store_suspects_strays(kit.store));
}

static void run_seconds(int seconds)
{
    for (int i = 0; i < 4 * seconds && !kit.err; i++) {
        uint32_t before = records_left();

        kit.now_ms += 250;
        kit_turn(&kit);
        if (!room_is_short(kit.store))
            assert_in_range(before - records_left(), 0, SLICE_KEYS);
    }
}

static void slices_continue_by_themselves_and_a_compaction_waits(void **state)
{
    struct compaction compaction;
    bool is_running;

    (void)state;
    store_compact(kit.store);
    run_seconds(4);
    assert_in_range(records_left(), 1, KEYS / KIT_SHARDS - 16);
    assert_true(store_purge_take(kit.store, &is_running) && is_running);
    assert_false(store_compaction_take(kit.store, &compaction));
    assert_contents();
    run_seconds(60);
    assert_int_equal(records_left(), 0);
    assert_true(store_purge_take(kit.store, &is_running) && !is_running);
    assert_true(store_compaction_take(kit.store, &compaction));
    assert_contents();
}

static void a_stop_purges_nothing_and_logs_the_erasure(void **state)
{
    uint32_t before = records_left();

    (void)state;
    restart();
    assert_true(kit.found.clean);
    assert_int_equal(kit.found.replayed, 1);
    assert_int_equal(records_left(), before);
    assert_contents();
    run_seconds(60);
    assert_int_equal(records_left(), 0);
}

// Recovery cannot tell a corrupt end of the log from a torn write.
static void no_key_returns_if_the_logged_erasure_is_lost(void **state)
{
    struct disk *older = disk_memory_clone(kit.disk, 1);

    (void)state;
    assert_int_equal(store_close(kit.store), 0);
    kit.disk->calls->close(kit.disk);
    kit.disk = older;
    reopen();
    assert_int_equal(kit.found.replayed, 0);
    assert_contents();
    assert_int_equal(store_flush(kit.store), 0);
    kit_crash(&kit, DISK_CRASH_LOSE);
    reopen();
    assert_int_equal(kit.found.replayed, 1);
}

static void a_shard_in_use_again_keeps_its_new_keys(void **state)
{
    (void)state;
    assert_int_equal(kit_checkpoint(&kit), 0);
    assert_int_equal(kit_put(&kit, "key0", slice_of_text("new")), 0);
    assert_int_equal(store_flush(kit.store), 0);
    kit_crash(&kit, DISK_CRASH_TEAR);
    reopen();
    assert_int_equal(kit_checkpoint(&kit), 0);
    restart();
    assert_int_equal(records_left(), 1);
    assert_string_equal(kit_get(&kit, "key0"), "new");
    assert_contents();
}

static void both_halves_of_a_doubled_shard_are_purged(void **state)
{
    (void)state;
    assert_int_equal(kit_checkpoint(&kit), 0);
    assert_int_equal(store_set_shards(kit.store, 2 * KIT_SHARDS, &(uint64_t){0}), 0);
    restart();
    run_seconds(60);
    assert_int_equal(records_left(), 0);
}

static void a_crash_or_a_full_disk_at_any_commit_revives_no_key(void **state)
{
    for (uint32_t round = 0; round < 16; round++) {
        tree_memory_fail(kit.tree, 1 + round / 2, round % 2 ? ERR_IO : ERR_DISK_FULL, true);
        store_checkpoint(kit.store);
        run_seconds(10);
        kit_crash(&kit, DISK_CRASH_TEAR);
        tree_memory_fail(kit.tree, 0, 0, false);
        reopen();
        assert_true(kit.found.replayed > 0); // release 0.7 relies on that
        assert_contents();
        store_checkpoint(kit.store);
        run_seconds(60);
        assert_int_equal(records_left(), 0);
        assert_contents();
        assert_int_equal(end(state) || begin(state), 0);
    }
}

static void a_long_purge_starts_without_a_write(void **state)
{
    enum { MANY_KEYS = 5000 };
    bool is_running;
    char name[16];

    (void)state;
    for (int i = 0, count = 0; count < MANY_KEYS; i++) {
        if (kit_key_number(i, name).shard != erased)
            continue;
        assert_int_equal(kit_put(&kit, name, slice_of_text(name)), 0);
        count += 1;
    }
    assert_int_equal(kit_checkpoint(&kit), 0);
    restart();
    run_seconds(4);
    assert_int_equal(records_left(), MANY_KEYS);
    assert_int_equal(store_erase(kit.store, erased, &(uint64_t){0}), ERR_AGAIN); // prunes dots
    assert_int_equal(store_erase(kit.store, erased, &(uint64_t){0}), 0);
    run_seconds(2);
    assert_in_range(records_left(), 1, MANY_KEYS - 1);
    assert_true(store_purge_take(kit.store, &is_running) && is_running);
}

// The log exceeds the memtable, but its one key alone would not make replay postpone a checkpoint.
static void replay_leaves_the_purge_to_the_background(void **state)
{
    static const uint8_t value[96 << 10];
    uint32_t before = records_left();
    char name[16];

    (void)state;
    for (int i = KEYS; kit_key_number(i, name).shard == erased;)
        i += 1;
    assert_int_equal(kit_put(&kit, name, slice_of(value, sizeof value)), 0);
    assert_int_equal(store_flush(kit.store), 0);
    kit_crash(&kit, DISK_CRASH_LOSE);
    kit.settings.memtable_bytes = sizeof value;
    reopen();
    assert_int_equal(records_left(), before);
    assert_contents();
    run_seconds(60);
    assert_int_equal(records_left(), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(slices_continue_by_themselves_and_a_compaction_waits),
        TEST(a_stop_purges_nothing_and_logs_the_erasure),
        TEST(no_key_returns_if_the_logged_erasure_is_lost),
        TEST(a_shard_in_use_again_keeps_its_new_keys),
        TEST(both_halves_of_a_doubled_shard_are_purged),
        TEST(a_crash_or_a_full_disk_at_any_commit_revives_no_key),
        TEST(a_long_purge_starts_without_a_write),
        TEST(replay_leaves_the_purge_to_the_background),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
