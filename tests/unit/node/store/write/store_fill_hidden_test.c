// SPDX-License-Identifier: Apache-2.0
// A fill of a replica whose tree hides a record.
#include "node/store/tree/cache_memory.h"
#include "tests/lib/store_kit.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static struct store_shard shard_of(const struct kit *kit, const struct key *key)
{
    struct store_shard shard;

    store_shard(kit->store, key->shard, &shard);
    return shard;
}

// The fill brings nothing and cannot end what is hidden. That it still counts is known when the
// fill has ended, and when a start has replayed that.
static void what_a_fill_passed_over_is_unknown(void **state)
{
    struct key key = kit_key("k");
    uint8_t tree_key[TREE_KEY_SIZE];
    struct slice at = slice_of(tree_key, TREE_KEY_SIZE);
    struct clock seen = {0};
    uint64_t position;
    struct kit kit;

    kit_init(&kit, 64 << 10);
    kit.tree->cache = *state;
    assert_int_equal(kit_put(&kit, "k", slice_of_text("red")), 0);
    assert_int_equal(kit_checkpoint(&kit), 0);
    key_tree(&key, tree_key);
    assert_int_equal(tree_memory_hide(kit.tree, at, at), 1);
    clock_copy(&seen, store_clock(kit.store, key.shard));
    clock_add(&seen, (struct dot){7, 1});
    assert_int_equal(store_fill_begin(kit.store, key.shard, &seen, &position), 0);
    assert_int_equal(store_fill_end(kit.store, key.shard, &seen, &position), 0);
    assert_int_equal(shard_of(&kit, &key).unknown, 1);
    assert_int_equal(store_flush(kit.store), 0);
    kit_crash(&kit, DISK_CRASH_LOSE);
    assert_int_equal(kit_open(&kit), 0);
    assert_true(clock_equal(store_clock(kit.store, key.shard), &seen));
    assert_int_equal(shard_of(&kit, &key).keys, 1);
    assert_int_equal(shard_of(&kit, &key).unknown, 1);
    clock_done(&seen);
    kit_done(&kit);
}

int main(void)
{
    static struct cache_memory partial;
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_a_fill_passed_over_is_unknown),
        cmocka_unit_test_prestate(what_a_fill_passed_over_is_unknown, &partial.cache),
    };

    cache_memory_init(&partial, 1, 0);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
