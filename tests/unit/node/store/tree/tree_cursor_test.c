// SPDX-License-Identifier: Apache-2.0
// The LMDB tree reuses its cursors for neighboring keys. No order of calls may change a result.
#include "base/err.h"
#include "base/rng.h"
#include "node/store/tree/tree_lmdb.h"
#include "tests/lib/files.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { KEYS = 3000, ROUNDS = 12, READS = 10000, VALUE_MAX = 6000 };

static size_t sizes[KEYS]; // of each key's value; 0: absent
static struct rng rng;

static struct slice key_of(uint64_t number, uint8_t out[TREE_KEY_SIZE])
{
    bytes_put_u64_big(out, 1);
    bytes_put_u64_big(out + 8, number << 48);
    return slice_of(out, TREE_KEY_SIZE);
}

// Puts the given share of the keys, and removes the others.
static void change_all(struct tree *tree, uint64_t thirds)
{
    static const uint8_t value[VALUE_MAX];
    uint8_t key[TREE_KEY_SIZE];

    assert_int_equal(tree->calls->begin(tree), 0);
    for (uint64_t i = 0; i < KEYS; i++) {
        sizes[i] = rng_below(&rng, 3) < thirds ? 1 + rng_below(&rng, i % 99 ? 200 : VALUE_MAX) : 0;
        if (sizes[i])
            assert_int_equal(
                tree->calls->put(tree, TREE_OBJECTS, key_of(i, key), slice_of(value, sizes[i])), 0);
        else
            assert_int_equal(tree->calls->remove(tree, TREE_OBJECTS, key_of(i, key)), 0);
    }
    assert_int_equal(tree->calls->commit(tree), 0);
    tree->calls->turn_end(tree);
}

static void read_one(struct tree *tree, uint64_t at)
{
    struct key_range range = shard_range(0, 1);
    uint8_t key[TREE_KEY_SIZE];
    struct slice found[2] = {key_of(at, key)};
    int err;

    if (!rng_below(&rng, 20))
        assert_int_equal(
            tree->calls->sum(tree, &range, 1 + (uint32_t)at / 8, &(struct tree_sum){0}), 0);
    if (rng_below(&rng, 2)) {
        err = tree->calls->get(tree, TREE_OBJECTS, found[0], &found[1]);
    } else {
        err = tree->calls->next(tree, TREE_OBJECTS, found[0], found);
        while (++at < KEYS && !sizes[at])
            ;
    }
    assert_int_equal(err, at < KEYS && sizes[at] ? 0 : ERR_NOT_FOUND);
    assert_true(err || (slice_equal(found[0], key_of(at, key)) && found[1].size == sizes[at]));
}

static void reads_match_a_model(void **state)
{
    struct store_settings settings = {.map_bytes = 64 << 20};
    char path[FILES_PATH_SIZE];
    struct tree *tree;
    uint64_t at = 0;

    (void)state;
    rng_init(&rng, 1);
    files_make_folder(path);
    assert_int_equal(
        tree_lmdb_open(path, &(struct engine_place){.no_sync = true}, &settings, NULL, &tree), 0);
    for (uint64_t round = 0; round < ROUNDS; round++) {
        change_all(tree, 3 - round % 4);
        for (int i = 0; i < READS; i++) {
            at = (at + KEYS - 1 + rng_below(&rng, 4)) % KEYS;
            read_one(tree, at);
        }
    }
    tree->calls->close(tree);
    files_remove_folder(path);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(reads_match_a_model)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
