// SPDX-License-Identifier: Apache-2.0
// A tree that hides a record while it is deleted, and shows it again: no sum has it then.
#include "base/err.h"
#include "node/store/read/absence.h"
#include "tests/lib/store_kit.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const char *const names[] = {"one", "two", "three"};

static void hide(struct kit *kit, const char *name)
{
    struct key key = kit_key(name);
    uint8_t tree_key[TREE_KEY_SIZE];
    struct slice at = slice_of(tree_key, TREE_KEY_SIZE);

    key_tree(&key, tree_key);
    assert_int_equal(tree_memory_hide(kit->tree, at, at), 1);
    kit_turn(kit);
}

static int read_err(struct kit *kit, const char *name)
{
    struct key key = kit_key(name);
    struct store_view view;

    return store_read(kit->store, &key, &kit->arena, &view);
}

static uint64_t unknown_of(struct kit *kit)
{
    struct store_totals totals;

    store_totals(kit->store, &totals);
    return totals.unknown;
}

// "one" was deleted, and the tree still has it.
static void kit_begin(struct kit *kit)
{
    kit_init(kit, 64 << 10);
    for (int i = 0; i < 3; i++)
        assert_int_equal(kit_put(kit, names[i], slice_of_text("old")), 0);
    assert_int_equal(kit_checkpoint(kit), 0);
    assert_int_equal(kit_delete(kit, "one"), 0);
    hide(kit, "one");
    assert_int_equal(kit_checkpoint(kit), 0);
    tree_memory_show(kit->tree);
    kit_turn(kit);
    assert_int_equal(unknown_of(kit), 0);
}

// Else the sum would agree that there is nothing when the tree hides it in its turn. A crash makes
// no difference: the checkpoint that writes the record names its block.
static void what_is_written_over_it_is_missed(void **state)
{
    struct store_broken broken;
    struct kit kit;

    (void)state;
    kit_begin(&kit);
    assert_int_equal(kit_put(&kit, "one", slice_of_text("new")), 0);
    assert_int_equal(kit_checkpoint(&kit), 0);
    assert_int_equal(unknown_of(&kit), 1);
    hide(&kit, "one");
    kit_crash(&kit, DISK_CRASH_LOSE);
    assert_int_equal(kit_open(&kit), 0);
    assert_int_equal(unknown_of(&kit), 1);
    assert_int_equal(read_err(&kit, "one"), ERR_DAMAGED);
    assert_true(store_broken_next(kit.store, kit_key("one").shard, NULL, &broken));
    assert_int_equal(store_broken_whole(kit.store, &broken), ERR_AGAIN);
    kit_done(&kit);
}

// A block that was found broken is so until others have been asked, whatever it adds up to since.
static void sums_that_agree_again_prove_nothing(void **state)
{
    struct store_broken broken;
    struct kit kit;

    (void)state;
    kit_begin(&kit);
    hide(&kit, "two");
    assert_int_equal(read_err(&kit, "two"), ERR_DAMAGED);
    tree_memory_show(kit.tree);
    kit_turn(&kit);
    assert_true(store_broken_next(kit.store, kit_key("two").shard, NULL, &broken));
    assert_true(store_broken_key(kit.store, broken.last));
    kit_done(&kit);
}

// A key is rebuilt as empty only once, but a value that it gets later can be hidden again.
static void a_key_rebuilt_as_empty_stays_known(void **state)
{
    struct key key = kit_key("two");
    struct object nothing = {0};
    uint64_t position;
    struct kit kit;

    (void)state;
    kit_begin(&kit);
    hide(&kit, "two");
    assert_int_equal(read_err(&kit, "two"), ERR_DAMAGED);
    assert_int_equal(store_rebuild(kit.store, &key, &nothing, &position), 0);
    assert_int_equal(kit_checkpoint(&kit), 0);
    kit_turn(&kit);
    assert_int_equal(read_err(&kit, "two"), 0);
    assert_int_equal(kit_put(&kit, "two", slice_of_text("new")), 0);
    assert_int_equal(kit_checkpoint(&kit), 0);
    hide(&kit, "two");
    assert_int_equal(read_err(&kit, "two"), ERR_DAMAGED);
    kit_done(&kit);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_written_over_it_is_missed),
        cmocka_unit_test(sums_that_agree_again_prove_nothing),
        cmocka_unit_test(a_key_rebuilt_as_empty_stays_known),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
