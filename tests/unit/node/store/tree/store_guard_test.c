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
#include <sys/wait.h>
#include <unistd.h>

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

enum { MAP_BYTES = 64 << 20, PAGES = MAP_BYTES / 4096, LONG_KEY_SIZE = 500, ROUNDS = 400 };

// A second guard sees each change first. Its file is blank, and gets a page only when the guard has
// reported that page as corrupt.
struct trial {
    struct tree *tree;
    struct rng rng;
    enum tree_table table;
    uint32_t key_size, value_max;
    struct lmdb_guard guard;
    uint8_t *file;
    bool is_validated[PAGES];
    uint32_t validated; // in this transaction
};

static struct slice ordered_key(const struct trial *trial, uint32_t number)
{
    static uint8_t key[LONG_KEY_SIZE];

    bytes_put_u32_big(key, number);
    return slice_of(key, trial->key_size);
}

static void trial_guard(struct trial *trial, struct slice key, bool removes)
{
    size_t page_size = trial->tree->page_bytes;

    for (;;) {
        struct lmdb_guard guard = trial->guard;
        int err = !removes                       ? lmdb_guard_put(&guard, trial->table, key)
                  : trial->table == TREE_OBJECTS ? lmdb_guard_remove_object(&guard, key)
                                                 : lmdb_guard_remove(&guard, trial->table, key);
        uint64_t at = guard.flaw.at;

        if (!err) {
            trial->guard = guard;
            return;
        }
        assert_true(at < MAP_BYTES && !trial->is_validated[at / page_size]);
        memcpy(trial->file + at, lmdb_of(trial->tree)->env.seen + at, page_size);
        trial->is_validated[at / page_size] = true;
        trial->validated += 1;
    }
}

static void trial_put(struct trial *trial, uint32_t number, uint64_t size)
{
    static const uint8_t value[VALUE_MAX];
    struct slice key = ordered_key(trial, number);

    trial_guard(trial, key, false);
    assert_int_equal(trial->tree->calls->put(trial->tree, trial->table, key, slice_of(value, size)),
                     0);
}

static void trial_remove(struct trial *trial, uint32_t number)
{
    struct tree_lmdb *lmdb = lmdb_of(trial->tree);
    struct slice key = ordered_key(trial, number);
    MDB_val found = val_of(key);
    MDB_cursor *cursor;

    assert_int_equal(mdb_cursor_open(lmdb->write, lmdb->env.tables[trial->table], &cursor), 0);
    if (mdb_cursor_get(cursor, &found, NULL, MDB_SET_KEY) == 0)
        trial_guard(trial, slice_of(found.mv_data, found.mv_size), true);
    mdb_cursor_close(cursor);
    assert_int_equal(trial->tree->calls->remove(trial->tree, trial->table, key), 0);
}

// Marks the table's branches and leaves, as of the last commit.
static void pages_mark(const struct trial *trial, bool marks[PAGES])
{
    static uint64_t queue[PAGES];
    const struct tree_lmdb *lmdb = lmdb_of(trial->tree);

    queue[0] = lmdb->guard.routes[trial->table].table.root;
    for (size_t at = 0, count = queue[0] != LMDB_NO_PAGE; at < count; at++) {
        const struct lmdb_page *page =
            (const void *)(lmdb->env.seen + queue[at] * trial->tree->page_bytes);

        marks[queue[at]] = true;
        for (uint32_t i = 0; page->kind == LMDB_BRANCH && i < lmdb_page_nodes(page); i++)
            queue[count++] = lmdb_node_page(lmdb_page_node(page, i));
    }
}

static void trial_begin(struct trial *trial)
{
    assert_int_equal(trial->tree->calls->begin(trial->tree), 0);
    trial->guard = lmdb_of(trial->tree)->guard;
    trial->guard.commit.view.bytes = trial->file;
    trial->validated = 0;
}

// A page that LMDB has copied or merged is no longer in the table. Returns their number.
static uint32_t trial_commit(struct trial *trial)
{
    bool before[PAGES] = {0}, after[PAGES] = {0};
    uint32_t changed = 0;

    pages_mark(trial, before);
    assert_int_equal(trial->tree->calls->commit(trial->tree), 0);
    trial_begin(trial);
    pages_mark(trial, after);
    for (size_t page = 0; page <= trial->guard.commit.view.meta.last; page++) {
        changed += before[page] && !after[page];
        if (trial->is_validated[page])
            memset(trial->file + page * trial->tree->page_bytes, 0, LMDB_PAGE_HEAD);
        else if (before[page] && !after[page])
            fail_msg("LMDB changed page %zu, which was not validated", page);
        trial->is_validated[page] = false;
    }
    return changed;
}

static void trial_run(struct trial *trial, void (*run)(struct trial *trial))
{
    const char *seed = getenv("SEED");
    struct store_settings settings = {.map_bytes = MAP_BYTES};
    struct engine_place place = {.no_sync = true};
    char path[FILES_PATH_SIZE];

    files_make_folder(path);
    rng_init(&trial->rng, seed ? strtoull(seed, NULL, 10) : 1);
    trial->file = calloc(1, MAP_BYTES);
    assert_int_equal(tree_lmdb_open(path, &place, &settings, NULL, &trial->tree), 0);
    trial_begin(trial);
    for (uint32_t i = 0; i < KEYS; i++)
        trial_put(trial, i, trial->value_max / 2);
    trial_commit(trial);
    run(trial);
    trial->tree->calls->abort(trial->tree);
    trial->tree->calls->close(trial->tree);
    free(trial->file);
    files_remove_folder(path);
}

// Each transaction changes nearby keys, in ascending, descending or random order. Values that
// shrink leave almost empty leaves, so that one merge follows another.
static void changes_run(struct trial *trial)
{
    struct rng *rng = &trial->rng;

    for (int round = 0; round < ROUNDS; round++) {
        uint64_t count = 1 + rng_below(rng, 4u << rng_below(rng, 8));
        uint64_t first = rng_below(rng, KEYS / 4), removals = rng_below(rng, 5);
        uint64_t order = trial->table == TREE_OBJECTS ? 0 : rng_below(rng, 3);
        uint64_t size_max = rng_below(rng, 2) ? trial->value_max : 1;

        for (uint64_t i = 0; i < count; i++) {
            uint64_t offset = order == 0 ? i : order == 1 ? count - i : rng_below(rng, count);

            if (rng_below(rng, 3) + 1 < removals)
                trial_remove(trial, (uint32_t)(first + offset));
            else if (removals < 2 || rng_below(rng, 2))
                trial_put(trial, (uint32_t)(first + offset), rng_below(rng, size_max));
        }
        trial_commit(trial);
    }
}

static void test_removed_objects_change_only_validated_pages(void **state)
{
    (void)state;
    trial_run(&(struct trial){.key_size = TREE_KEY_SIZE, .value_max = 2400}, changes_run);
}

// Long keys make a deep tree, whose branches merge too.
static void test_removals_in_any_order_change_only_validated_pages(void **state)
{
    (void)state;
    trial_run(&(struct trial){.table = TREE_META, .key_size = LONG_KEY_SIZE, .value_max = 1600},
              changes_run);
}

// Thins out the leaves, so that many have lost their first key. Each removal is then followed by a
// put of a slightly lower key, which can fall below a separator that LMDB has just raised.
static void separators_run(struct trial *trial)
{
    for (uint32_t i = 0; i < KEYS; i++) {
        if (i % 3 != 2 || i >= KEYS / 4)
            trial_remove(trial, i);
    }
    trial_commit(trial);
    for (uint32_t i = KEYS / 4; i > 8; i--) {
        trial_remove(trial, i);
        trial_put(trial, i - 1 - (uint32_t)rng_below(&trial->rng, 8), 0);
        trial_commit(trial);
    }
}

static void test_puts_after_a_merge_change_only_validated_pages(void **state)
{
    (void)state;
    trial_run(&(struct trial){.key_size = LONG_KEY_SIZE, .value_max = 1200}, separators_run);
}

static void costs_run(struct trial *trial)
{
    uint32_t depth = trial->guard.routes[TREE_OBJECTS].table.depth, validated;

    trial_remove(trial, KEYS / 4);
    assert_int_equal(trial->validated, depth);
    trial_commit(trial);
    for (uint32_t i = KEYS / 2; i < KEYS - KEYS / 4; i++)
        trial_remove(trial, i);
    validated = trial->validated;
    assert_in_range(validated - trial_commit(trial), 0, 2 * depth);
}

static void test_removals_read_few_other_pages(void **state)
{
    (void)state;
    trial_run(&(struct trial){.key_size = TREE_KEY_SIZE, .value_max = 1000}, costs_run);
}

// Gives a leaf the wrong page number and a huge last key. Returns the key that this has replaced.
static uint32_t leaf_corrupt(struct trial *trial)
{
    const struct tree_lmdb *lmdb = lmdb_of(trial->tree);
    uint64_t at = trial->tree->page_bytes *
                  lmdb_ahead_leaf(&lmdb->guard.commit.view, &lmdb->guard.routes[TREE_OBJECTS].table,
                                  ordered_key(trial, KEYS / 4).data, (uint8_t[TREE_KEY_SIZE]){0});
    const struct lmdb_page *leaf = (const void *)(lmdb->env.seen + at);
    const uint8_t *key = lmdb_page_node(leaf, lmdb_page_nodes(leaf) - 1)->key;
    uint32_t number = bytes_u32_big(key);

    assert_int_equal(pwrite(lmdb_env_fd(&lmdb->env), "\x7f", 1, key - lmdb->env.seen), 1);
    assert_int_equal(pwrite(lmdb_env_fd(&lmdb->env), &(uint64_t){leaf->number + 1}, 8, (off_t)at),
                     8);
    return number;
}

static void miss_run(struct trial *trial)
{
    trial_remove(trial, leaf_corrupt(trial));
    trial_put(trial, KEYS / 2, 0);
    trial_commit(trial);
}

static void test_a_put_after_a_miss_avoids_the_corrupt_leaf(void **state)
{
    (void)state;
    trial_run(&(struct trial){.key_size = TREE_KEY_SIZE}, miss_run);
}

static void purge_run(struct trial *trial)
{
    struct key_range range = {.last = {0xff}};
    int status;
    pid_t pid;

    bytes_put_u32_big(range.first, leaf_corrupt(trial));
    pid = fork();
    if (pid == 0) {
        close(STDERR_FILENO);
        (void)trial->tree->calls->remove_some(trial->tree, TREE_OBJECTS, &range, 1, &(uint32_t){0});
        _exit(0);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(WEXITSTATUS(status), err_exit(ERR_DAMAGED));
}

static void test_a_purge_validates_its_first_leaf(void **state)
{
    (void)state;
    trial_run(&(struct trial){.key_size = TREE_KEY_SIZE}, purge_run);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_sound_tree_passes),
        cmocka_unit_test(test_removed_objects_change_only_validated_pages),
        cmocka_unit_test(test_removals_in_any_order_change_only_validated_pages),
        cmocka_unit_test(test_puts_after_a_merge_change_only_validated_pages),
        cmocka_unit_test(test_removals_read_few_other_pages),
        cmocka_unit_test(test_a_put_after_a_miss_avoids_the_corrupt_leaf),
        cmocka_unit_test(test_a_purge_validates_its_first_leaf),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
