// SPDX-License-Identifier: Apache-2.0
// A sound tree is never taken for a damaged one: whatever LMDB makes of its pages when records of
// all sizes come, change and go, each commit must pass the looks that the next transaction and the
// next start take. What does not would end this program. And what the keys of a range add up to
// afterwards is known before the commit.
#include "base/err.h"
#include "base/rng.h"
#include "node/store/tree/lmdb_state.h"
#include "node/store/tree/tree_lmdb.h"
#include "tests/lib/files.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { KEYS = 4000, COMMITS = 120, CHANGES_MAX = 1500, VALUE_MAX = 40000 };

struct working {
    struct tree_job job;
    struct tree *tree;
    struct rng rng;
    uint32_t phase; // more puts in some, more removals in others
    struct key_range range;
    struct tree_sum sum; // of its keys, as the transaction said
};

static void key_of(uint64_t number, uint8_t out[16])
{
    for (int i = 0; i < 2; i++) {
        uint64_t half = rng_mix(number * 2 + (uint64_t)i);

        memcpy(out + 8 * i, &half, 8);
    }
}

// Mostly small; some fill a page's half, some need pages of their own.
static uint32_t size_draw(struct rng *rng)
{
    uint64_t kind = rng_below(rng, 20);

    if (kind == 0)
        return (uint32_t)rng_below(rng, VALUE_MAX);
    return (uint32_t)rng_below(rng, kind < 3 ? 3000 : 200);
}

static int change(struct working *working)
{
    static uint8_t value[VALUE_MAX];
    const struct tree_calls *calls = working->tree->calls;
    enum tree_table table = rng_below(&working->rng, 8) ? TREE_OBJECTS : TREE_RESTS;
    uint32_t size = size_draw(&working->rng);
    uint8_t key[16];

    key_of(rng_below(&working->rng, KEYS), key);
    if (rng_below(&working->rng, 10) < 2 + 2 * (uint64_t)(working->phase % 4))
        return calls->remove(working->tree, table, slice_of(key, sizeof key));
    return calls->put(working->tree, table, slice_of(key, sizeof key),
                      slice_of(value, table == TREE_RESTS ? 0 : size));
}

static int range_remove(struct working *working)
{
    struct key_range range = {{0}, {(uint8_t)rng_below(&working->rng, 256)}};
    uint32_t removed;

    return working->tree->calls->remove_some(working->tree, TREE_OBJECTS, &range, CHANGES_MAX,
                                             &removed);
}

static int work(struct tree_job *job)
{
    struct working *working = (struct working *)job;
    const struct tree_calls *calls = working->tree->calls;
    uint64_t changes = rng_below(&working->rng, CHANGES_MAX);
    int err = calls->begin(working->tree);

    if (err)
        return err;
    if (working->phase % 16 == 15)
        err = range_remove(working);
    for (uint64_t i = 0; i < changes && !err && working->phase % 16 != 15; i++)
        err = change(working);
    if (!err)
        err = calls->sum_next(working->tree, &working->range, UINT32_MAX, &working->sum);
    if (!err)
        err = calls->commit(working->tree);
    if (err)
        calls->abort(working->tree);
    return err;
}

static void commit_one(struct working *working)
{
    struct tree_sum sum;

    key_of(working->phase, working->range.first);
    memset(working->range.last, 0xff, TREE_KEY_SIZE);
    do {
        working->tree->calls->submit(working->tree, &working->job);
        working->tree->calls->wait(working->tree);
        assert_ptr_equal(working->tree->calls->poll(working->tree), &working->job);
        if (working->job.err == ERR_MAP_FULL)
            assert_int_equal(working->tree->calls->grow(working->tree), 0);
    } while (working->job.err == ERR_MAP_FULL);
    assert_int_equal(working->job.err, 0);
    assert_int_equal(working->tree->calls->sum(working->tree, &working->range, UINT32_MAX, &sum),
                     0);
    assert_int_equal(sum.sum, working->sum.sum);
    working->tree->calls->turn_end(working->tree);
}

static void test_a_sound_tree_passes(void **state)
{
    const char *seeded = getenv("SEED");
    uint64_t seed = seeded ? strtoull(seeded, NULL, 10) : 1;
    struct working working = {.job = {.work = work}};
    char path[FILES_PATH_SIZE];
    struct lmdb_flaw flaw = {0, ""};
    struct store_settings settings = {.map_bytes = 256 << 10};
    struct engine_place place = {.no_sync = true};

    (void)state;
    printf("SEED=%llu\n", (unsigned long long)seed);
    files_make_folder(path);
    rng_init(&working.rng, seed);
    assert_int_equal(tree_lmdb_open(path, &place, &settings, &flaw, &working.tree), 0);
    for (working.phase = 0; working.phase < COMMITS; working.phase++) {
        commit_one(&working);
        if (working.phase % 8)
            continue;
        working.tree->calls->close(working.tree);
        if (tree_lmdb_open(path, &place, &settings, &flaw, &working.tree))
            fail_msg("at byte %llu: %s", (unsigned long long)flaw.at, flaw.what);
    }
    working.tree->calls->close(working.tree);
    files_remove_folder(path);
}

// ---- the neighbours of a removal ----------------------------------------------------------------

static struct slice ordered_key(uint32_t number)
{
    static uint8_t key[TREE_KEY_SIZE];

    bytes_put_u32_big(key, number);
    return slice_of(key, sizeof key);
}

// As of the last commit.
static uint64_t leaf_of(const struct lmdb_guard *guard, uint32_t number)
{
    return lmdb_ahead_leaf(&guard->commit.view, &guard->routes[TREE_OBJECTS].table,
                           ordered_key(number).data, (uint8_t[TREE_KEY_SIZE]){0});
}

// Marks the keys of a key's leaf, and those of `reach` more leaves on each side.
static void leaves_mark(const uint64_t *leaves, int key, int reach, bool *marks)
{
    marks[key] = true;
    for (int step = -1; step <= 1; step += 2) {
        for (int at = key + step, passed = 0; at >= 0 && at < KEYS; at += step) {
            passed += leaves[at] != leaves[at - step];
            if (passed > reach)
                break;
            marks[at] = true;
        }
    }
}

// Changes a fifth of the keys. Returns how many removals did not read their neighbours.
static uint32_t round_check(struct tree *tree, struct rng *rng, bool *is_stored)
{
    static const uint8_t value[1500];
    const struct lmdb_guard *guard = &lmdb_of(tree)->guard;
    bool may_change[KEYS] = {0};
    uint64_t leaves[KEYS];
    int reach = 0;
    uint32_t cheap = 0;

    for (uint32_t i = 0; i < KEYS; i++)
        leaves[i] = leaf_of(guard, i);
    for (uint32_t i = 0; i < KEYS; i += 1 + (uint32_t)rng_below(rng, 9)) {
        struct slice content = slice_of(value, rng_below(rng, sizeof value));

        is_stored[i] = !is_stored[i] || rng_below(rng, 2);
        assert_int_equal(is_stored[i]
                             ? tree->calls->put(tree, TREE_OBJECTS, ordered_key(i), content)
                             : tree->calls->remove(tree, TREE_OBJECTS, ordered_key(i)),
                         0);
        // Each removal can merge the leaf with one more neighbour.
        reach = guard->routes[TREE_OBJECTS].beside ? reach + 1 : 0;
        leaves_mark(leaves, (int)i, reach, may_change);
        cheap += !is_stored[i] && !guard->routes[TREE_OBJECTS].beside;
    }
    assert_int_equal(tree->calls->commit(tree), 0);
    assert_int_equal(tree->calls->begin(tree), 0);
    for (uint32_t i = 0; i < KEYS; i++)
        assert_true(!is_stored[i] || may_change[i] || leaf_of(guard, i) == leaves[i]);
    return cheap;
}

static void test_neighbours_that_were_not_read_stay_unchanged(void **state)
{
    struct store_settings settings = {.map_bytes = 64 << 20};
    struct engine_place place = {.no_sync = true};
    bool is_stored[KEYS] = {0};
    char path[FILES_PATH_SIZE];
    struct tree *tree;
    struct rng rng;
    uint32_t cheap = 0;

    (void)state;
    files_make_folder(path);
    rng_init(&rng, 1);
    assert_int_equal(tree_lmdb_open(path, &place, &settings, NULL, &tree), 0);
    assert_int_equal(tree->calls->begin(tree), 0);
    for (int round = 0; round < 40; round++)
        cheap += round_check(tree, &rng, is_stored);
    assert_true(cheap > 1000);
    tree->calls->abort(tree);
    tree->calls->close(tree);
    files_remove_folder(path);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_sound_tree_passes),
        cmocka_unit_test(test_neighbours_that_were_not_read_stay_unchanged),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
