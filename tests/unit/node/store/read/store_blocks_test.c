// SPDX-License-Identifier: Apache-2.0
// Checkpoints keep the blocks of checksums small, and a block is read only when a proof needs it.
#include "base/err.h"
#include "node/store/read/absence.h"
#include "tests/lib/store_kit.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { KEYS = 3000 };

// One piece, so that few keys suffice; `step_bytes` 0: the default, which takes them all at once.
static void kit_begin(struct kit *kit, uint64_t step_bytes)
{
    kit_init(kit, 64 << 10);
    kit_crash(kit, DISK_CRASH_KEEP);
    kit->settings.sum_pieces = 1;
    kit->settings.step_bytes = step_bytes ? step_bytes : kit->settings.step_bytes;
    assert_int_equal(kit_open(kit), 0);
}

static void write_and_checkpoint(struct kit *kit, int from, int to)
{
    char name[16];

    for (int i = from; i < to; i++) {
        kit_key_number(i, name);
        assert_int_equal(kit_put(kit, name, slice_of_text(name)), 0);
        kit_turn(kit);
    }
    while (kit_checkpoint(kit) == ERR_TIMEOUT && kit->store->frozen)
        assert_int_equal(kit->err, 0);
}

// Reads the tree directly: a lookup would cut the block itself.
static void assert_blocks_are_small(struct kit *kit, uint32_t keys)
{
    struct key_range left = shard_range(0, 1);

    while (!range_is_empty(&left)) {
        struct sum_range block;
        struct tree_sum sum;

        sums_find(kit->store->sums, left.first, &block);
        assert_int_equal(kit->tree->calls->sum(kit->tree, &block.keys, UINT32_MAX, &sum), 0);
        assert_in_range(sum.count, 0, SUMS_BLOCK_MAX);
        assert_int_equal(sum.sum, block.sum);
        keys -= sum.count;
        range_pass(&left, block.keys.last);
    }
    assert_int_equal(keys, 0);
}

static void a_checkpoint_cuts_the_blocks_that_it_fills(void **state)
{
    (void)state;
    for (uint64_t step_bytes = 0; step_bytes <= 4096; step_bytes += 4096) {
        struct kit kit;

        kit_begin(&kit, step_bytes);
        write_and_checkpoint(&kit, 0, KEYS);
        assert_blocks_are_small(&kit, KEYS);
        write_and_checkpoint(&kit, KEYS, KEYS + KEYS / 2);
        assert_blocks_are_small(&kit, KEYS + KEYS / 2);
        kit_done(&kit);
    }
}

// Otherwise each part would get the sum of what the tree shows, and the loss would be forgotten.
static void a_block_that_hides_a_key_is_not_cut(void **state)
{
    struct key lost = kit_key("key0");
    uint8_t tree_key[TREE_KEY_SIZE];
    struct slice at = slice_of(tree_key, TREE_KEY_SIZE);
    struct store_view view;
    struct kit kit;
    char name[16];

    (void)state;
    kit_begin(&kit, 0);
    write_and_checkpoint(&kit, 0, 1);
    for (int i = 1; i < KEYS; i++) {
        kit_key_number(i, name);
        assert_int_equal(kit_put(&kit, name, slice_of_text(name)), 0);
        kit_turn(&kit);
    }
    key_tree(&lost, tree_key);
    assert_int_equal(tree_memory_hide(kit.tree, at, at), 1);
    assert_int_equal(kit_checkpoint(&kit), 0);
    assert_int_equal(store_read(kit.store, &lost, &kit.arena, &view), ERR_DAMAGED);
    kit_done(&kit);
}

// ---------------------------------------------------------------- how many blocks are read

static const struct tree_calls *plain;
static uint32_t walks;

static int sum_counted(struct tree *tree, const struct key_range *range, uint32_t keys_max,
                       struct tree_sum *out)
{
    walks += 1;
    return plain->sum(tree, range, keys_max, out);
}

static int sum_next_counted(struct tree *tree, const struct key_range *range, uint32_t keys_max,
                            struct tree_sum *out)
{
    walks += 1;
    return plain->sum_next(tree, range, keys_max, out);
}

static void walks_count(struct kit *kit)
{
    static struct tree_calls counted;

    plain = kit->tree->calls;
    counted = *plain;
    counted.sum = sum_counted;
    counted.sum_next = sum_next_counted;
    kit->tree->calls = &counted;
}

static void kit_begin_counted(struct kit *kit)
{
    kit_begin(kit, 0);
    write_and_checkpoint(kit, 0, KEYS);
    walks_count(kit);
}

static uint32_t walks_of_writes(struct kit *kit, int from, int to)
{
    walks = 0;
    write_and_checkpoint(kit, from, to);
    return walks;
}

static uint32_t walks_of_scans(struct kit *kit)
{
    walks = 0;
    for (uint32_t shard = 0; shard < KIT_SHARDS; shard++) {
        struct store_scan scan = {shard, NULL, 2 * KEYS, SIZE_MAX};
        struct store_page page;

        assert_int_equal(store_scan(kit->store, &scan, &kit->arena, &page), 0);
        assert_int_equal(page.broken, 0);
        kit_turn(kit);
    }
    return walks;
}

static void restart(struct kit *kit)
{
    kit_crash(kit, DISK_CRASH_KEEP);
    assert_int_equal(kit_open(kit), 0);
}

static void writes_rarely_read_a_block(void **state)
{
    uint64_t position;
    struct kit kit;

    (void)state;
    kit_begin_counted(&kit);
    assert_int_equal(walks_of_writes(&kit, 0, 200), 0);
    assert_in_range(walks_of_writes(&kit, KEYS, KEYS + 200), 0, 20);
    restart(&kit);
    assert_int_equal(walks_of_writes(&kit, 0, 200), 0);
    assert_int_equal(store_erase(kit.store, kit_key("key0").shard ^ 1, &position), 0);
    assert_int_equal(kit_checkpoint(&kit), 0);
    assert_int_equal(walks_of_writes(&kit, 0, 1), 0);
    kit_done(&kit);
}

// As after release 0.3 has written to the file.
static void overwrites_are_verified_until_all_keys_are_counted(void **state)
{
    struct kit kit;

    (void)state;
    kit_begin_counted(&kit);
    assert_true(tree_memory_flip(kit.tree, TREE_META, slice_of_text("sums-exact"), 12));
    restart(&kit);
    assert_true(walks_of_writes(&kit, 0, 1) > 0);
    assert_true(walks_of_scans(&kit) > 0);
    assert_int_equal(walks_of_writes(&kit, 0, 200), 0);
    kit_done(&kit);
}

static void overwrites_are_verified_while_a_stray_is_hidden(void **state)
{
    struct key stray = kit_key("key0");
    uint8_t tree_key[TREE_KEY_SIZE];
    struct slice at = slice_of(tree_key, TREE_KEY_SIZE);
    struct kit kit;

    (void)state;
    kit_begin_counted(&kit);
    assert_int_equal(kit_delete(&kit, "key0"), 0);
    key_tree(&stray, tree_key);
    assert_int_equal(tree_memory_hide(kit.tree, at, at), 1);
    assert_int_equal(kit_checkpoint(&kit), 0);
    restart(&kit);
    assert_true(walks_of_scans(&kit) > 0);
    assert_int_equal(walks_of_writes(&kit, 1, 2), 1);
    kit_done(&kit);
}

static void scans_get_rid_of_deleted_records(void **state)
{
    struct kit kit;
    char name[16];

    (void)state;
    kit_begin_counted(&kit);
    for (int i = 3; i < KEYS; i++) {
        kit_key_number(i, name);
        assert_int_equal(kit_delete(&kit, name), 0);
        kit_turn(&kit);
    }
    assert_true(walks_of_scans(&kit) > KEYS / SUMS_BLOCK_MAX);
    for (int i = 0; i < 20; i++)
        (void)walks_of_scans(&kit);
    assert_int_equal(memtable_keys(kit.store->active), 0);
    assert_int_equal(walks_of_scans(&kit), KIT_SHARDS);
    restart(&kit);
    assert_in_range(walks_of_scans(&kit), KIT_SHARDS, KIT_SHARDS + 2);
    assert_string_equal(kit_get(&kit, "key2"), "key2");
    kit_done(&kit);
}

// ---------------------------------------------------------------- how much is written

enum { SMALL_CHUNK = 8, WHOLE_PIECE = 4096 };

static size_t sums_bytes;

static bool is_of_piece(struct slice name)
{
    return name.size > 5 && memcmp(name.data, "sums:", 5) == 0;
}

static int put_counted(struct tree *tree, enum tree_table table, struct slice key,
                       struct slice value)
{
    sums_bytes += table == TREE_META && is_of_piece(key) ? value.size : 0;
    return plain->put(tree, table, key, value);
}

static void kit_begin_chunked(struct kit *kit, uint32_t chunk_blocks)
{
    static struct tree_calls counted;

    kit_begin(kit, 0);
    kit->settings.chunk_blocks = chunk_blocks;
    restart(kit);
    write_and_checkpoint(kit, 0, KEYS - 1);
    write_and_checkpoint(kit, KEYS - 1, KEYS); // saves the cuts of the first checkpoint
    plain = kit->tree->calls;
    counted = *plain;
    counted.put = put_counted;
    kit->tree->calls = &counted;
}

static size_t bytes_of_new_key(struct kit *kit, int number)
{
    sums_bytes = 0;
    write_and_checkpoint(kit, number, number + 1);
    return sums_bytes;
}

static uint32_t records_count(struct kit *kit, struct slice *out_last)
{
    struct slice record[2];
    uint32_t count = 0;

    *out_last = slice_of_text("sums:");
    while (!plain->next(kit->tree, TREE_META, *out_last, record) && is_of_piece(record[0])) {
        *out_last = arena_copy(&kit->arena, record[0]);
        count += 1;
    }
    return count;
}

// Formats before 6 have each piece in one record.
static void a_piece_in_one_record_becomes_a_chain(void **state)
{
    struct slice last;
    struct kit kit;

    (void)state;
    kit_begin_chunked(&kit, WHOLE_PIECE);
    assert_true(bytes_of_new_key(&kit, KEYS) > 2000);
    assert_int_equal(records_count(&kit, &last), 1);
    kit.settings.chunk_blocks = SMALL_CHUNK;
    restart(&kit);
    assert_true(bytes_of_new_key(&kit, KEYS + 1) > 2000);
    assert_in_range(bytes_of_new_key(&kit, KEYS + 2), 1, 100);
    restart(&kit);
    assert_in_range(bytes_of_new_key(&kit, KEYS + 3), 1, 100);
    assert_blocks_are_small(&kit, KEYS + 4);
    kit_done(&kit);
}

static void erased_shards_leave_no_chunks(void **state)
{
    uint64_t position;
    struct slice last;
    struct kit kit;

    (void)state;
    kit_begin_chunked(&kit, SMALL_CHUNK);
    assert_true(records_count(&kit, &last) > KEYS / SUMS_BLOCK_MAX / SMALL_CHUNK);
    for (uint32_t shard = 0; shard < KIT_SHARDS; shard++) {
        assert_int_equal(store_erase(kit.store, shard, &position), 0);
        assert_int_equal(kit_checkpoint(&kit), 0);
        restart(&kit);
        (void)walks_of_scans(&kit);
    }
    write_and_checkpoint(&kit, 0, 1);
    assert_in_range(records_count(&kit, &last), 1, 2);
    kit_done(&kit);
}

static void a_corrupt_chunk_proves_no_absence(void **state)
{
    struct slice last;
    struct kit kit;

    (void)state;
    kit_begin_chunked(&kit, SMALL_CHUNK);
    assert_true(records_count(&kit, &last) > 1);
    assert_true(tree_memory_flip(kit.tree, TREE_META, last, 12));
    restart(&kit);
    assert_null(kit_get(&kit, "absent"));
    assert_int_equal(kit.err, ERR_DAMAGED);
    assert_string_equal(kit_get(&kit, "key2"), "key2");
    assert_int_equal(kit_checkpoint(&kit), 0);
    assert_int_equal(records_count(&kit, &last), 1);
    kit_done(&kit);
}

// At its gentle pace, the scrub would need four such periods.
static void the_scrub_keeps_its_period_during_a_checkpoint(void **state)
{
    struct kit kit;

    (void)state;
    kit_begin_counted(&kit);
    write_and_checkpoint(&kit, KEYS, KEYS + 1);
    kit.settings.recount_ms = 100;
    restart(&kit);
    tree_memory_eager(kit.tree, false);
    assert_int_equal(kit_put(&kit, "key0", slice_of_text("new")), 0);
    store_checkpoint(kit.store);
    walks = 0;
    for (uint64_t end_ms = kit.now_ms + 200; kit.now_ms < end_ms;)
        kit_turn(&kit);
    assert_non_null(kit.store->frozen);
    assert_in_range(walks, KEYS / SUMS_BLOCK_CUT, KEYS / SUMS_BLOCK_CUT + 20);
    kit_done(&kit);
}

// Looks up absent keys, and then hides one that exists.
static void assert_misses_are_cheap_and_verified(struct kit *kit)
{
    enum { MISSES = 200 };
    struct key lost = kit_key("key0");
    uint8_t tree_key[TREE_KEY_SIZE];
    struct slice at = slice_of(tree_key, TREE_KEY_SIZE);
    char name[16];

    assert_non_null(kit->store->frozen);
    walks = 0;
    for (int i = 0; i < MISSES; i++) {
        kit_key_number(KEYS + i, name);
        assert_string_equal(kit_get(kit, name), "");
    }
    assert_in_range(walks, 1, KEYS / SUMS_BLOCK_CUT + 2 * MISSES);
    key_tree(&lost, tree_key);
    assert_int_equal(tree_memory_hide(kit->tree, at, at), 1);
    assert_null(kit_get(kit, "key0"));
    assert_int_equal(kit->err, ERR_DAMAGED);
}

static void checkpoint_begin(struct kit *kit)
{
    tree_memory_eager(kit->tree, false);
    store_checkpoint(kit->store);
    while (!tree_memory_waiting(kit->tree))
        kit_turn(kit);
}

// The checkpoint has committed, but the event loop has not adopted its cuts yet.
static void a_block_that_has_just_grown_is_read_once(void **state)
{
    struct kit kit;
    char name[16];

    (void)state;
    kit_begin(&kit, 0);
    write_and_checkpoint(&kit, 0, 50);
    walks_count(&kit);
    for (int i = 50; i < KEYS; i++) {
        kit_key_number(i, name);
        assert_int_equal(kit_put(&kit, name, slice_of_text(name)), 0);
        kit_turn(&kit);
    }
    checkpoint_begin(&kit);
    assert_true(tree_memory_complete(kit.tree));
    assert_misses_are_cheap_and_verified(&kit);
    kit_done(&kit);
}

// The cuts of the last checkpoint were never stored.
static void a_large_block_is_read_once_after_a_restart(void **state)
{
    struct kit kit;

    (void)state;
    kit_begin_counted(&kit);
    restart(&kit);
    assert_int_equal(kit_put(&kit, "key1", slice_of_text("new")), 0);
    checkpoint_begin(&kit);
    assert_misses_are_cheap_and_verified(&kit);
    kit_done(&kit);
}

static uint32_t searches;

static int get_counted(struct tree *tree, enum tree_table table, struct slice key,
                       struct slice *out)
{
    searches += table == TREE_OBJECTS;
    return plain->get(tree, table, key, out);
}

static void the_filter_spares_searches_for_new_keys(void **state)
{
    struct tree_calls counted;
    struct kit kit;
    char name[16];

    (void)state;
    kit_begin_counted(&kit);
    counted = *kit.tree->calls;
    counted.get = get_counted;
    kit.tree->calls = &counted;
    for (int i = KEYS; i < 2 * KEYS; i++) {
        kit_key_number(i, name);
        assert_string_equal(kit_get(&kit, name), "");
    }
    assert_in_range(searches, 1, KEYS / 10);
    for (int i = 0; i < KEYS; i++) {
        kit_key_number(i, name);
        assert_string_equal(kit_get(&kit, "missing"), "");
        assert_string_equal(kit_get(&kit, name), name);
    }
    kit_done(&kit);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_checkpoint_cuts_the_blocks_that_it_fills),
        cmocka_unit_test(a_block_that_hides_a_key_is_not_cut),
        cmocka_unit_test(writes_rarely_read_a_block),
        cmocka_unit_test(overwrites_are_verified_until_all_keys_are_counted),
        cmocka_unit_test(overwrites_are_verified_while_a_stray_is_hidden),
        cmocka_unit_test(scans_get_rid_of_deleted_records),
        cmocka_unit_test(a_piece_in_one_record_becomes_a_chain),
        cmocka_unit_test(erased_shards_leave_no_chunks),
        cmocka_unit_test(a_corrupt_chunk_proves_no_absence),
        cmocka_unit_test(the_scrub_keeps_its_period_during_a_checkpoint),
        cmocka_unit_test(a_block_that_has_just_grown_is_read_once),
        cmocka_unit_test(a_large_block_is_read_once_after_a_restart),
        cmocka_unit_test(the_filter_spares_searches_for_new_keys),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
