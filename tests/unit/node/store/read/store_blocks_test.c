// SPDX-License-Identifier: Apache-2.0
// Checkpoints keep the blocks of checksums small, because each new key costs a walk over its block.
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_checkpoint_cuts_the_blocks_that_it_fills),
        cmocka_unit_test(a_block_that_hides_a_key_is_not_cut),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
