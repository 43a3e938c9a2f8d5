// SPDX-License-Identifier: Apache-2.0
// A compaction of a real file, with transactions, bit flips and a full disk between its steps.
#include "base/err.h"
#include "base/rng.h"
#include "node/store/engine.h"
#include "node/store/tree/lmdb_state.h"
#include "node/store/tree/tree_lmdb.h"
#include "tests/lib/files.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include <cmocka.h>

enum { KEYS = 3000, VALUE_MAX = 5000 }; // about four steps

struct rig {
    char root[FILES_PATH_SIZE];
    char path[FILES_PATH_SIZE + 8];
    struct tree *tree;
    struct rng rng;
    uint16_t sizes[KEYS]; // of the values, which also determines their bytes; 0: absent
};

// The numbers follow the order of the copy, through all tables.
static enum tree_table table_of(uint32_t number)
{
    return number < KEYS / 2 ? TREE_OBJECTS : 1 + (number - KEYS / 2) * 4 / (KEYS / 2);
}

static struct slice key_of(uint32_t number, uint8_t out[TREE_KEY_SIZE])
{
    memset(out, 0, TREE_KEY_SIZE);
    bytes_put_u32_big(out, number + 1);
    return slice_of(out, TREE_KEY_SIZE);
}

static struct slice value_of(uint16_t size)
{
    static uint8_t bytes[VALUE_MAX];

    return slice_of(memset(bytes, size % 251, size), size);
}

static void change(struct rig *rig, uint32_t number, bool removes)
{
    const struct tree_calls *calls = rig->tree->calls;
    uint8_t bytes[TREE_KEY_SIZE];
    struct slice key = key_of(number, bytes);
    uint16_t size = removes ? 0 : (uint16_t)(1 + rng_below(&rig->rng, VALUE_MAX));

    rig->sizes[number] = size;
    assert_int_equal(size ? calls->put(rig->tree, table_of(number), key, value_of(size))
                          : calls->remove(rig->tree, table_of(number), key),
                     0);
}

static void change_some(struct rig *rig, int err)
{
    struct rig before = *rig;

    assert_int_equal(rig->tree->calls->begin(rig->tree), 0);
    for (uint32_t i = 0; i < KEYS; i += 1 + (uint32_t)rng_below(&rig->rng, 300))
        change(rig, i, rng_below(&rig->rng, 3) == 0);
    assert_int_equal(tree_end(rig->tree, err), err);
    if (err)
        memcpy(rig->sizes, before.sizes, sizeof rig->sizes);
}

static void purge_some(struct rig *rig)
{
    uint32_t first = (uint32_t)rng_below(&rig->rng, KEYS / 2 - 5);
    struct tree *tree = rig->tree;
    struct key_range range;
    uint32_t removed;

    key_of(first, range.first);
    key_of(first + 4, range.last);
    memset(&rig->sizes[first], 0, 5 * sizeof *rig->sizes);
    assert_int_equal(tree->calls->begin(tree), 0);
    assert_int_equal(
        tree_end(tree, tree->calls->remove_some(tree, TREE_OBJECTS, &range, 5, &removed)), 0);
}

static void rig_open(struct rig *rig)
{
    struct store_settings settings = store_settings_default();
    struct engine_place place = {.no_sync = true};

    assert_int_equal(tree_lmdb_open(rig->path, &place, &settings, NULL, &rig->tree), 0);
}

static void copy_start(struct rig *rig)
{
    assert_int_equal(rig->tree->calls->compact(rig->tree, true), ERR_AGAIN);
}

static void rig_begin(struct rig *rig)
{
    rng_init(&rig->rng, 1);
    files_make_folder(rig->root);
    snprintf(rig->path, sizeof rig->path, "%s/tree", rig->root);
    assert_int_equal(mkdir(rig->path, 0700), 0);
    rig_open(rig);
    assert_int_equal(rig->tree->calls->begin(rig->tree), 0);
    for (uint32_t i = 0; i < KEYS; i++)
        change(rig, i, false);
    assert_int_equal(tree_end(rig->tree, 0), 0);
    copy_start(rig);
}

static int copy_end(struct rig *rig)
{
    char copy[FILES_PATH_SIZE + 16];
    int err;

    while ((err = rig->tree->calls->compact(rig->tree, false)) == ERR_AGAIN)
        continue;
    snprintf(copy, sizeof copy, "%s-new", rig->path);
    assert_int_equal(access(copy, F_OK), -1);
    return err;
}

// Checks the file that a restart finds.
static void rig_end(struct rig *rig)
{
    rig->tree->calls->close(rig->tree);
    rig_open(rig);
    for (uint32_t i = 0; i < KEYS; i++) {
        uint8_t key[TREE_KEY_SIZE];
        struct slice value;
        int err = rig->tree->calls->get(rig->tree, table_of(i), key_of(i, key), &value);

        assert_int_equal(err, rig->sizes[i] ? 0 : ERR_NOT_FOUND);
        assert_true(err || slice_equal(value, value_of(rig->sizes[i])));
    }
    rig->tree->calls->close(rig->tree);
    files_remove_folder(rig->root);
}

// The commits alone carry the copy to its end.
static void the_copy_follows_transactions(void **state)
{
    struct rig rig;

    (void)state;
    rig_begin(&rig);
    for (int i = 0; i < 60; i++) {
        const struct buffer *cursor = &lmdb_of(rig.tree)->copying.last;

        if (cursor->size) {
            assert_int_equal(rig.tree->calls->begin(rig.tree), 0);
            change(&rig, bytes_u32_big(cursor->data) - 1, i % 2);
            assert_int_equal(tree_end(rig.tree, 0), 0);
        }
        change_some(&rig, i % 4 ? 0 : ERR_MAP_FULL);
        purge_some(&rig);
    }
    assert_int_equal(rig.tree->calls->compact(rig.tree, false), 0);
    rig_end(&rig);
}

static void a_failed_copy_does_not_fail_transactions(void **state)
{
    struct rig rig;

    (void)state;
    rig_begin(&rig);
    atomic_store(&rig.tree->is_copy_cancelled, true);
    change_some(&rig, 0);
    assert_int_equal(copy_end(&rig), ERR_SHUTDOWN);
    atomic_store(&rig.tree->is_copy_cancelled, false);
    copy_start(&rig);
    lmdb_of(rig.tree)->copying.spare_bytes = UINT64_MAX / 2; // no disk has that much left
    change_some(&rig, 0);
    assert_int_equal(copy_end(&rig), ERR_DISK_FULL);
    rig_end(&rig);
}

// The offset in the file of the leaf that has an object.
static uint64_t leaf_at(const struct lmdb_env *env, uint32_t number)
{
    uint64_t size = (uint64_t)lmdb_env_status(env).st_size;
    uint8_t key[TREE_KEY_SIZE], below[TREE_KEY_SIZE];
    struct lmdb_guard guard;

    assert_int_equal(lmdb_guard_begin(&guard, env->seen, size, lmdb_env_names), 0);
    return guard.commit.view.page_size * lmdb_ahead_leaf(&guard.commit.view,
                                                         &guard.routes[TREE_OBJECTS].table,
                                                         key_of(number, key).data, below);
}

static void flip(const struct lmdb_env *env, uint64_t at)
{
    uint8_t byte = env->seen[at] ^ 0x40;

    assert_int_equal(pwrite(lmdb_env_fd(env), &byte, 1, (off_t)at), 1);
}

// An automatic compaction must not crash a node whose requests never touch the corrupt page.
static void a_corrupt_page_only_ends_the_copy(void **state)
{
    const struct lmdb_env *env;
    uint64_t leaf, node;
    struct rig rig;

    (void)state;
    rig_begin(&rig);
    env = &lmdb_of(rig.tree)->env;
    leaf = leaf_at(env, KEYS / 2 - 100);
    node = leaf + ((const struct lmdb_page *)(env->seen + leaf))->offsets[0];
    // The page's number, kind, bounds and first offset; a record's value size, key size and key.
    const uint64_t places[] = {leaf, leaf + 10, leaf + 13, leaf + 17, node + 3, node + 7, node + 8};

    for (size_t i = 0; i < sizeof places / sizeof *places; i++) {
        flip(env, places[i]);
        assert_int_equal(copy_end(&rig), ERR_DAMAGED);
        flip(env, places[i]);
        copy_start(&rig);
    }
    env = &lmdb_of(rig.tree)->copying.to;
    flip(env, leaf_at(env, 0) + 13);
    change_some(&rig, 0);
    assert_int_equal(copy_end(&rig), ERR_IO);
    rig_end(&rig);
}

// A survey reads pages that no request has touched.
static void a_survey_survives_bit_flips(void **state)
{
    const struct lmdb_env *env;
    struct lmdb_guard guard;
    uint64_t pages[2], size;
    int noticed = 0;
    struct rig rig;

    (void)state;
    rig_begin(&rig);
    for (int i = 0; i < 50; i++)
        purge_some(&rig);
    env = &lmdb_of(rig.tree)->env;
    size = (uint64_t)lmdb_env_status(env).st_size;
    assert_int_equal(lmdb_guard_begin(&guard, env->seen, size, lmdb_env_names), 0);
    pages[0] = guard.routes[TREE_OBJECTS].table.root * rig.tree->page_bytes;
    pages[1] = leaf_at(env, 100);
    assert_true(rig.tree->calls->slack(rig.tree) > 0);
    for (uint64_t i = 0; i < 200; i++) { // both ends of each page
        uint64_t at = pages[i % 2] + (i / 2 - 70) % rig.tree->page_bytes;
        uint64_t slack;

        flip(env, at);
        slack = rig.tree->calls->slack(rig.tree);
        assert_true(slack < size);
        noticed += slack == 0;
        flip(env, at);
    }
    assert_true(noticed > 10);
    rig_end(&rig);
}

// A corrupt branch key hides a record from its removal. In the copy, lookups would find it again.
static void a_hidden_record_is_not_resurrected(void **state)
{
    (void)state;
    for (int shift = -1; shift <= 1; shift += 2) {
        const struct lmdb_node *branch;
        const struct lmdb_env *env;
        uint8_t key[TREE_KEY_SIZE];
        struct lmdb_guard guard;
        uint64_t root;
        uint32_t number;
        struct rig rig;

        rig_begin(&rig);
        env = &lmdb_of(rig.tree)->env;
        assert_int_equal(lmdb_guard_begin(&guard, env->seen, (uint64_t)lmdb_env_status(env).st_size,
                                          lmdb_env_names),
                         0);
        root = guard.routes[TREE_OBJECTS].table.root * guard.commit.view.page_size;
        branch = lmdb_page_node((const struct lmdb_page *)(env->seen + root), 1);
        number = bytes_u32_big(branch->key) - 1;
        key_of(number + (uint32_t)shift, key);
        assert_int_equal(pwrite(lmdb_env_fd(env), key, sizeof key, branch->key - env->seen),
                         sizeof key);
        assert_int_equal(rig.tree->calls->begin(rig.tree), 0);
        change(&rig, number - (shift < 0), true);
        assert_int_equal(tree_end(rig.tree, 0), 0);
        (void)rig.tree->calls->compact(rig.tree, true);
        (void)copy_end(&rig);
        rig_end(&rig);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_copy_follows_transactions),
        cmocka_unit_test(a_failed_copy_does_not_fail_transactions),
        cmocka_unit_test(a_corrupt_page_only_ends_the_copy),
        cmocka_unit_test(a_survey_survives_bit_flips),
        cmocka_unit_test(a_hidden_record_is_not_resurrected),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
