// SPDX-License-Identifier: Apache-2.0
// A tree in memory that is told to lie: it hides records, as LMDB does when a bit of a page above
// them has flipped.
#include "base/err.h"
#include "node/store/tree/tree_memory.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum step { PUT, REMOVE, REMOVE_RANGE };

struct change {
    struct tree_job job;
    struct tree *tree;
    enum step step;
    char key[TREE_KEY_SIZE]; // a letter, then zeros
    struct tree_sum sum;     // of all keys, as the transaction leaves them
};

static int change_work(struct tree_job *job)
{
    struct change *change = (struct change *)job;
    const struct tree_calls *calls = change->tree->calls;
    struct slice key = slice_of(change->key, TREE_KEY_SIZE);
    struct key_range all = shard_range(0, 1);
    struct key_range range;
    uint32_t removed;
    int err = calls->begin(change->tree);

    memcpy(range.first, change->key, TREE_KEY_SIZE);
    memcpy(range.last, change->key, TREE_KEY_SIZE);
    if (!err && change->step == PUT)
        err = calls->put(change->tree, TREE_OBJECTS, key, slice_of_text("new"));
    else if (!err && change->step == REMOVE)
        err = calls->remove(change->tree, TREE_OBJECTS, key);
    else if (!err)
        err = calls->remove_some(change->tree, TREE_OBJECTS, &range, 9, &removed);
    if (!err)
        err = calls->sum_next(change->tree, &all, UINT32_MAX, &change->sum);
    return err ? err : calls->commit(change->tree);
}

static void change_do(struct tree *tree, enum step step, char letter)
{
    struct change change = {.job.work = change_work, .tree = tree, .step = step};
    struct key_range all = shard_range(0, 1);
    struct tree_sum sum;

    change.key[0] = letter;

    tree->calls->submit(tree, &change.job);
    assert_ptr_equal(tree->calls->poll(tree), &change.job);
    assert_int_equal(change.job.err, 0);
    assert_int_equal(tree->calls->sum(tree, &all, UINT32_MAX, &sum), 0);
    assert_int_equal(sum.sum, change.sum.sum);
}

// Both ways of looking see these keys, one letter each, and no others.
static void assert_shows(struct tree *tree, const char *keys)
{
    struct slice record[2] = {{0}, {0}};
    struct slice value;

    for (const char *all = "abcd"; *all; all++) {
        char key[TREE_KEY_SIZE] = {*all};

        assert_int_equal(tree->calls->get(tree, TREE_OBJECTS, slice_of(key, sizeof key), &value),
                         strchr(keys, *all) ? 0 : ERR_NOT_FOUND);
    }
    for (; *keys; keys++) {
        assert_int_equal(tree->calls->next(tree, TREE_OBJECTS, record[0], record), 0);
        assert_memory_equal(record[0].data, keys, 1);
    }
    assert_int_equal(tree->calls->next(tree, TREE_OBJECTS, record[0], record), ERR_NOT_FOUND);
}

static void hidden_records_are_there_and_not_found(void **state)
{
    struct tree *tree = tree_memory_new();
    struct tree *copy;

    (void)state;
    for (const char *all = "abcd"; *all; all++)
        change_do(tree, PUT, *all);
    assert_int_equal(tree_memory_hide(tree, slice_of_text("b"), slice_of_text("d")), 2);
    assert_int_equal(tree_memory_hide(tree, slice_of_text("b"), slice_of_text("e")), 1);
    assert_shows(tree, "a");
    copy = tree_memory_clone(tree);
    assert_shows(copy, "a");
    change_do(tree, PUT, 'c');
    assert_shows(tree, "ac");
    change_do(tree, REMOVE, 'b');       // is not found, and stays
    change_do(tree, REMOVE_RANGE, 'd'); // goes with its range
    tree_memory_show(tree);
    assert_shows(tree, "abc");
    change_do(tree, REMOVE, 'b');
    assert_shows(tree, "ac");
    tree_memory_show(copy);
    assert_shows(copy, "abcd");
    tree->calls->close(tree);
    copy->calls->close(copy);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(hidden_records_are_there_and_not_found),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
