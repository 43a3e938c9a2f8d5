// SPDX-License-Identifier: Apache-2.0
// Stored filters spare reads after a restart, and a stale or corrupt one hides no key.
#include "base/err.h"
#include "node/store/read/absence.h"
#include "node/store/read/read_state.h"
#include "node/store/tree/cache_memory.h"
#include "tests/lib/store_kit.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { KEYS = 1000, MORE = KEYS + 200 };

static struct kit kit;
static struct cache_memory cache;
static const struct tree_calls *plain;
static const char *ignored[2]; // records with these prefixes keep their old contents

static int put_unless_ignored(struct tree *tree, enum tree_table table, struct slice key,
                              struct slice value)
{
    for (int i = 0; i < 2 && ignored[i] && table == TREE_META; i++) {
        if (key.size >= strlen(ignored[i]) && memcmp(key.data, ignored[i], strlen(ignored[i])) == 0)
            return 0;
    }
    return plain->put(tree, table, key, value);
}

static void restart(void)
{
    assert_int_equal(store_close(kit.store), 0);
    assert_int_equal(kit_open(&kit), 0);
}

static void put_many(int from, int to)
{
    char name[16];

    for (int i = from; i < to; i++) {
        kit_key_number(i, name);
        assert_int_equal(kit_put(&kit, name, slice_of_text(name)), 0);
    }
    assert_int_equal(store_flush(kit.store), 0);
}

// With a partial cache, every lookup asks the filter first.
static int begin(void **state)
{
    static struct tree_calls calls;

    (void)state;
    ignored[0] = ignored[1] = NULL;
    kit_init(&kit, 1 << 20);
    kit_crash(&kit, DISK_CRASH_KEEP);
    cache_memory_init(&cache, 1, 0);
    kit.tree->cache = &cache.cache;
    plain = kit.tree->calls;
    calls = *plain;
    calls.put = put_unless_ignored;
    kit.tree->calls = &calls;
    kit.settings.sum_pieces = 1;
    kit.settings.chunk_blocks = 8;
    assert_int_equal(kit_open(&kit), 0);
    put_many(0, KEYS);
    restart();
    return 0;
}

static int end(void **state)
{
    (void)state;
    kit_done(&kit);
    return 0;
}

// Of 100 missing keys, how many would need the disk. Asking teaches the store nothing.
static int costly_misses(void)
{
    int count = 0;

    cache_memory_init(&cache, 1, 0);
    cache.cache.delays_all = false;
    for (int i = 0; i < 100; i++) {
        struct key key = kit_key_number(-1 - i, (char[16]){0});

        count += store_fetch_key(kit.store, &key, &(size_t){0}) != 0;
    }
    return count;
}

static void assert_all_found(int count)
{
    char name[16];

    for (int i = 0; i < count; i++) {
        kit_key_number(i, name);
        assert_string_equal(kit_get(&kit, name), name);
    }
}

static void verify_all(void)
{
    struct key_range all = shard_range(0, 1);
    uint32_t broken;

    assert_int_equal(absence_check_range(kit.store, &all, &broken), 0);
    assert_int_equal(broken, 0);
}

static void misses_are_cheap_and_a_hidden_key_is_noticed(void **state)
{
    struct key key = kit_key("key0");
    uint8_t tree_key[TREE_KEY_SIZE];
    struct slice at = slice_of(tree_key, TREE_KEY_SIZE);

    (void)state;
    assert_in_range(costly_misses(), 0, 5);
    assert_all_found(KEYS);
    key_tree(&key, tree_key);
    assert_int_equal(tree_memory_hide(kit.tree, at, at), 1);
    assert_null(kit_get(&kit, "key0"));
    assert_int_equal(kit.err, ERR_DAMAGED);
}

// Release 0.7 writes neither kind of record. Even the filters of unchanged checksums are dropped.
static void a_commit_by_an_older_release_drops_all_filters(void **state)
{
    (void)state;
    ignored[0] = "filters:";
    ignored[1] = "sums-filters";
    put_many(KEYS, KEYS + 1);
    restart();
    ignored[0] = NULL;
    assert_int_equal(costly_misses(), 100);
    put_many(0, 1); // confirms the new generation
    restart();
    assert_int_equal(costly_misses(), 100);
    assert_all_found(KEYS + 1);
    verify_all();
    restart();
    assert_in_range(costly_misses(), 0, 5);
}

static void a_lost_write_of_filters_hides_no_key(void **state)
{
    (void)state;
    ignored[0] = "filters:";
    put_many(KEYS, MORE);
    restart();
    assert_all_found(MORE);
}

static void corrupt_filters_are_learned_again_during_a_checkpoint(void **state)
{
    struct slice record[2] = {slice_of_text("filters:")};

    (void)state;
    for (size_t i = 0;
         !plain->next(kit.tree, TREE_META, record[0], record) && record[0].data[0] == 'f'; i++) {
        record[0] = arena_copy(&kit.arena, record[0]);
        assert_true(tree_memory_flip(kit.tree, TREE_META, record[0], i % record[1].size));
    }
    restart();
    assert_int_equal(costly_misses(), 100);
    assert_all_found(KEYS);
    put_many(0, 1);
    tree_memory_eager(kit.tree, false);
    assert_int_equal(kit_checkpoint(&kit), ERR_TIMEOUT);
    verify_all();
    assert_true(tree_memory_complete(kit.tree));
    kit_turn(&kit);
    assert_in_range(costly_misses(), 0, 5);
}

static void a_crash_or_a_full_disk_at_any_commit_hides_no_key(void **state)
{
    for (uint32_t round = 0; round < 40; round++) {
        kit.store->settings.step_bytes = 2000;
        put_many(KEYS, MORE);
        tree_memory_fail(kit.tree, 1 + round / 2, round % 2 ? ERR_IO : ERR_DISK_FULL, false);
        store_checkpoint(kit.store);
        do {
            kit_turn(&kit);
        } while (!kit.err && kit.store->frozen);
        kit_crash(&kit, DISK_CRASH_TEAR);
        tree_memory_fail(kit.tree, 0, 0, false);
        assert_int_equal(kit_open(&kit), 0);
        assert_all_found(MORE);
        for (int i = 0; i < 3; i++)
            (void)kit_checkpoint(&kit);
        restart();
        assert_all_found(MORE);
        verify_all();
        assert_int_equal(end(state) || begin(state), 0);
    }
}

static void a_repaired_shard_is_counted_in_the_background(void **state)
{
    struct key key = kit_key("key0");
    struct store_shard before, after;
    uint8_t tree_key[TREE_KEY_SIZE];
    uint64_t position;

    (void)state;
    kit.settings.step_bytes = 2000;
    key_tree(&key, tree_key);
    assert_true(tree_memory_flip(kit.tree, TREE_OBJECTS, slice_of(tree_key, TREE_KEY_SIZE), 12));
    restart();
    store_shard(kit.store, key.shard, &before);
    assert_null(kit_get(&kit, "key0"));
    assert_int_equal(store_rebuild(kit.store, &key, &(struct object){0}, &position), 0);
    restart();
    store_shard(kit.store, key.shard, &after);
    assert_true(after.rests); // so its digest is not compared
    for (int i = 0; i < 1000; i++) {
        kit_turn(&kit);
        (void)cache_memory_complete(&cache);
    }
    store_shard(kit.store, key.shard, &after);
    assert_false(after.rests);
    assert_int_equal(after.keys, before.keys - 1);
}

// The core repeats its request for as long as the shard has corrupt keys that are not listed.
static void a_requested_recount_runs_in_the_background(void **state)
{
    struct replica *replica = &kit.store->replicas[0];
    uint64_t digest = replica->digest++;

    (void)state;
    kit.store->settings.step_bytes = 2000;
    replica->unlisted = true;
    store_recount(kit.store, 0);
    assert_true(replica->digest != digest && replica->unlisted);
    for (int i = 0; i < 1000 && replica->unlisted; i++) {
        store_recount(kit.store, 0);
        kit_turn(&kit);
        (void)cache_memory_complete(&cache);
    }
    assert_true(replica->digest == digest && !replica->unlisted && !replica->uncounted);
}

static void a_count_is_repeated_after_the_repairs_that_it_causes(void **state)
{
    struct replica *replica = &kit.store->replicas[0];
    uint64_t keys = replica->keys;
    uint8_t tree_key[TREE_KEY_SIZE];

    (void)state;
    kit.store->settings.step_bytes = 2000;
    for (int i = 0; i < KEYS / 10; i++) {
        struct key key = kit_key_number(i, (char[16]){0});

        key_tree(&key, tree_key);
        if (key.shard == 0)
            keys -= tree_memory_flip(kit.tree, TREE_OBJECTS, slice_of(tree_key, TREE_KEY_SIZE), 12);
    }
    store_recount(kit.store, 0);
    for (int i = 0; i < 1000; i++) {
        kit_turn(&kit);
        (void)cache_memory_complete(&cache);
        while (store_unknown_next(kit.store, 0, NULL, tree_key)) {
            struct key key = key_of_tree(tree_key, KIT_SHARDS);

            assert_int_equal(store_rebuild(kit.store, &key, &(struct object){0}, &(uint64_t){0}),
                             0);
        }
    }
    assert_false(replica->uncounted);
    assert_int_equal(replica->keys, keys);
}

static void the_scrub_resumes_unless_its_position_is_corrupt(void **state)
{
    struct key_range left;

    (void)state;
    kit_turn(&kit);
    kit.now_ms += kit.settings.recount_ms;
    for (int i = 0; i < 50; i++)
        kit_turn(&kit);
    left = kit.store->reads->recount.round;
    assert_in_range(left.first[0], 32, 192);
    restart();
    kit_turn(&kit);
    assert_true(kit.store->reads->recount.round.first[0] > left.first[0]);
    kit_crash(&kit, DISK_CRASH_KEEP);
    assert_true(tree_memory_flip(kit.tree, TREE_META, slice_of_text("scrub"), 12));
    assert_int_equal(kit_open(&kit), 0);
    assert_int_equal(kit.store->reads->recount.round.first[0], 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(misses_are_cheap_and_a_hidden_key_is_noticed),
        TEST(a_commit_by_an_older_release_drops_all_filters),
        TEST(a_lost_write_of_filters_hides_no_key),
        TEST(corrupt_filters_are_learned_again_during_a_checkpoint),
        TEST(a_crash_or_a_full_disk_at_any_commit_hides_no_key),
        TEST(a_repaired_shard_is_counted_in_the_background),
        TEST(a_requested_recount_runs_in_the_background),
        TEST(a_count_is_repeated_after_the_repairs_that_it_causes),
        TEST(the_scrub_resumes_unless_its_position_is_corrupt),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
