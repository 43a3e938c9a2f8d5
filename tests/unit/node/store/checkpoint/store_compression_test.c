// SPDX-License-Identifier: Apache-2.0
// Compressed records: what is compressed, conversion, rotation and corrupt dictionaries.
#include "base/err.h"
#include "base/rng.h"
#include "node/store/checkpoint/checkpointer.h"
#include "tests/lib/store_kit.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { KEYS = 200, VALUE_SIZE = 400, AGE_MS = 1000000 };

// The documents of one kind share a text that compresses well only with a dictionary.
static const char *document(uint64_t kind, int number)
{
    static char text[VALUE_SIZE + 16];

    for (uint64_t i = 0; i < VALUE_SIZE; i++)
        text[i] = (char)('a' + rng_mix(kind << 16 | i) % 26);
    snprintf(text + VALUE_SIZE, 16, "%d", number);
    return text;
}

static void documents_put(struct kit *kit, uint64_t kind, int from, int to)
{
    char name[16];

    for (int i = from; i < to; i++) {
        kit_key_number(i, name);
        assert_int_equal(kit_put(kit, name, slice_of_text(document(kind, i))), 0);
        kit_turn(kit);
    }
}

// Returns how many are reported as corrupt. All others must be right.
static int documents_check(struct kit *kit, uint64_t kind, int from, int to)
{
    int corrupt = 0;
    char name[16];

    for (int i = from; i < to; i++) {
        const char *value;

        kit_key_number(i, name);
        value = kit_get(kit, name);
        if (value)
            assert_string_equal(value, document(kind, i));
        else
            assert_int_equal(kit->err, ERR_DAMAGED);
        corrupt += !value;
    }
    return corrupt;
}

// The bytes of a table's records that contain `text`.
static size_t bytes_with(struct kit *kit, enum tree_table table, struct slice text)
{
    struct slice record[2] = {0};
    size_t bytes = 0;

    while (kit->tree->calls->next(kit->tree, table, record[0], record) == 0)
        bytes += memmem(record[1].data, record[1].size, text.data, text.size) ? record[1].size : 0;
    return bytes;
}

static size_t objects_size(struct kit *kit)
{
    return bytes_with(kit, TREE_OBJECTS, slice_of_text(""));
}

static bool dictionary_has(struct kit *kit, uint64_t kind)
{
    return bytes_with(kit, TREE_META, slice_of(document(kind, 0), 40)) > 0;
}

static void restart(struct kit *kit)
{
    kit_crash(kit, DISK_CRASH_LOSE);
    tree_memory_fail(kit->tree, 0, 0, false);
    assert_int_equal(kit_open(kit), 0);
}

static void settle(struct kit *kit)
{
    for (int i = 0; i < 400; i++)
        kit_turn(kit);
}

static void flush(struct kit *kit)
{
    store_checkpoint(kit->store);
    settle(kit);
}

static void start(struct kit *kit, bool compresses)
{
    kit_init(kit, 256 << 10);
    kit->settings.compresses = compresses;
    kit->settings.dictionary_bytes = 2000;
    kit->settings.dictionary_age_ms = kit->settings.wall_ms = AGE_MS;
    kit->settings.memtable_bytes = 128 << 10;
    kit->settings.step_bytes = 4000;
    restart(kit);
    kit->settings.compresses = true; // from the next restart on
}

static void start_filled(struct kit *kit, bool compresses)
{
    start(kit, compresses);
    documents_put(kit, 1, 0, KEYS);
    flush(kit);
    assert_int_equal(objects_size(kit) < KEYS * VALUE_SIZE / 4, compresses);
    assert_int_equal(dictionary_has(kit, 1), compresses);
}

static void test_small_and_random_values_stay_as_they_are(void **state)
{
    uint64_t random[125], zeros[13] = {0};
    struct kit kit;

    (void)state;
    start(&kit, true);
    for (uint64_t i = 0; i < 125; i++)
        random[i] = rng_mix(i + 1);
    assert_int_equal(kit_put(&kit, "random", slice_of(random, sizeof random)), 0);
    assert_int_equal(kit_put(&kit, "small", slice_of(zeros, sizeof zeros)), 0);
    flush(&kit);
    assert_true(bytes_with(&kit, TREE_OBJECTS, slice_of(random, sizeof random)));
    assert_true(bytes_with(&kit, TREE_OBJECTS, slice_of(zeros, sizeof zeros)));
    kit_done(&kit);
}

// Fails all commits of a conversion or rotation from the n-th on, and then crashes. Returns
// whether the work was interrupted.
static bool interrupt(bool rotates, uint32_t n, int err)
{
    struct kit kit;
    bool has_failed;
    uint32_t old_id;

    start_filled(&kit, rotates);
    old_id = kit.store->dictionaries->slots[0].id;
    kit.settings.wall_ms += 2 * (uint64_t)AGE_MS;
    restart(&kit);
    tree_memory_fail(kit.tree, n, err, true);
    settle(&kit);
    has_failed = kit.err || kit.store->checkpoint.state != CHECKPOINT_IDLE;
    assert_int_equal(documents_check(&kit, 1, 0, KEYS), 0);
    restart(&kit);
    assert_int_equal(documents_check(&kit, 1, 0, KEYS), 0);
    settle(&kit);
    restart(&kit);
    assert_int_equal(documents_check(&kit, 1, 0, KEYS), 0);
    assert_in_range(objects_size(&kit), 1, KEYS * VALUE_SIZE / 4);
    assert_int_equal(dictionaries_find(kit.store->dictionaries, old_id), -1);
    kit_done(&kit);
    return has_failed;
}

static void test_crash_or_full_disk_at_every_commit(void **state)
{
    (void)state;
    for (int rotates = 0; rotates < 2; rotates++) {
        uint32_t n = 1;

        while (interrupt(rotates, n, ERR_IO))
            (void)interrupt(rotates, n++, ERR_DISK_FULL);
        assert_true(n > 5);
    }
}

static void test_interrupted_compaction_of_a_conversion_is_repeated(void **state)
{
    struct compaction compaction;
    struct kit kit;

    (void)state;
    start_filled(&kit, false);
    kit.settings.reclaim_bytes = KEYS * VALUE_SIZE;
    restart(&kit);
    for (int i = 0; i < 400 && !compact_copying(kit.store); i++)
        kit_turn(&kit);
    assert_true(compact_copying(kit.store));
    tree_memory_fail(kit.tree, 1, ERR_DISK_FULL, false);
    settle(&kit);
    store_compaction(kit.store, &compaction);
    assert_int_equal(compaction.state, COMPACTION_FAILED);
    restart(&kit);
    assert_true(kit.store->checkpointer->compression.wants_compaction);
    settle(&kit);
    store_compaction(kit.store, &compaction);
    assert_int_equal(compaction.state, COMPACTION_DONE);
    assert_false(kit.store->checkpointer->compression.wants_compaction);
    kit_done(&kit);
}

// While a slow checkpoint has one memtable, the pass must not fill the other.
static void test_the_pass_leaves_room_for_clients(void **state)
{
    struct kit kit;

    (void)state;
    start_filled(&kit, false);
    restart(&kit);
    kit.store->settings.memtable_keys = 20;
    tree_memory_eager(kit.tree, false);
    for (int i = 1; i <= 10000; i++) {
        kit_turn(&kit);
        assert_int_equal(store_refusal(kit.store), 0);
        if (i % 50 == 0)
            tree_memory_complete(kit.tree);
    }
    assert_in_range(objects_size(&kit), 1, KEYS * VALUE_SIZE / 2);
    kit_done(&kit);
}

static void test_overwritten_values_leave_the_dictionary(void **state)
{
    struct kit kit;

    (void)state;
    start_filled(&kit, true);
    documents_put(&kit, 2, 0, KEYS);
    flush(&kit);
    assert_true(dictionary_has(&kit, 1));
    kit.now_ms += AGE_MS + kit.settings.recount_ms;
    settle(&kit);
    assert_false(dictionary_has(&kit, 1));
    assert_true(dictionary_has(&kit, 2));
    assert_int_equal(documents_check(&kit, 2, 0, KEYS), 0);
    kit_done(&kit);
}

static void test_new_kind_of_values_gets_a_dictionary(void **state)
{
    struct kit kit;

    (void)state;
    start_filled(&kit, true);
    restart(&kit);
    documents_put(&kit, 2, KEYS, 2 * KEYS);
    flush(&kit);
    assert_true(dictionary_has(&kit, 2));
    kit.settings.compresses = false;
    restart(&kit);
    assert_int_equal(documents_check(&kit, 1, 0, KEYS), 0);
    assert_int_equal(documents_check(&kit, 2, KEYS, 2 * KEYS), 0);
    kit_done(&kit);
}

static void test_rotation_waits_for_a_hidden_record(void **state)
{
    struct slice key;
    struct kit kit;
    size_t offset;
    uint32_t id;

    (void)state;
    start_filled(&kit, true);
    id = kit.store->dictionaries->slots[0].id;
    assert_true(tree_memory_pick(kit.tree, TREE_OBJECTS, 77, &key, &offset));
    assert_int_equal(tree_memory_hide(kit.tree, key, key), 1);
    kit.now_ms += AGE_MS + kit.settings.recount_ms;
    settle(&kit);
    assert_int_equal(dictionaries_find(kit.store->dictionaries, id), 0);
    kit_done(&kit);
}

static void copy_flip(struct kit *kit, int copy, size_t offset)
{
    char name[DICTIONARY_NAME_SIZE];

    assert_true(tree_memory_flip(kit->tree, TREE_META, dictionary_name(0, copy, name), offset));
}

static void test_bit_flips(void **state)
{
    struct slice key;
    struct kit kit;
    size_t offset;

    (void)state;
    start_filled(&kit, true);
    for (int i = 0; i < 4; i++) { // each copy is repaired before the other one breaks
        copy_flip(&kit, i % 2, 100 * (size_t)i);
        restart(&kit);
        assert_int_equal(documents_check(&kit, 1, 0, KEYS), 0);
        settle(&kit);
    }
    assert_true(tree_memory_flip(kit.tree, TREE_META, slice_of_text("compression"), 9));
    assert_true(tree_memory_pick(kit.tree, TREE_OBJECTS, 77, &key, &offset));
    assert_true(tree_memory_flip(kit.tree, TREE_OBJECTS, key, offset));
    restart(&kit);
    settle(&kit);
    assert_int_equal(documents_check(&kit, 1, 0, KEYS), 1);

    for (int first = 0; first < 2; first++) { // two corrupt copies repair each other
        copy_flip(&kit, first, 50);
        copy_flip(&kit, !first, 90);
        restart(&kit);
        settle(&kit);
        assert_int_equal(documents_check(&kit, 1, 0, KEYS), 1);
        assert_int_equal(kit.store->dictionaries->repairs, 1);
    }

    // Without either copy, the store finds the affected keys by itself.
    copy_flip(&kit, 0, 50);
    copy_flip(&kit, 1, 50);
    restart(&kit);
    settle(&kit);
    assert_int_equal(key_set_count(&kit.store->damaged_keys), KEYS);
    assert_int_equal(documents_check(&kit, 1, 0, KEYS), KEYS);
    kit_done(&kit);
}

static void test_lost_dictionary_stays_until_its_records_are_rebuilt(void **state)
{
    uint8_t tree_key[TREE_KEY_SIZE];
    uint64_t position;
    struct kit kit;

    (void)state;
    start_filled(&kit, true);
    copy_flip(&kit, 0, 20);
    copy_flip(&kit, 1, 20);
    restart(&kit);
    settle(&kit);
    kit.now_ms += AGE_MS + kit.settings.recount_ms;
    flush(&kit);
    assert_true(dictionary_has(&kit, 1));
    for (uint32_t shard = 0; shard < store_shards(kit.store); shard++) {
        while (store_unknown_next(kit.store, shard, NULL, tree_key)) {
            struct key key = key_of_tree(tree_key, store_shards(kit.store));

            assert_int_equal(store_rebuild(kit.store, &key, &(struct object){0}, &position), 0);
            kit_turn(&kit);
        }
    }
    flush(&kit);
    assert_false(dictionary_has(&kit, 1));
    kit_done(&kit);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_small_and_random_values_stay_as_they_are),
        cmocka_unit_test(test_crash_or_full_disk_at_every_commit),
        cmocka_unit_test(test_interrupted_compaction_of_a_conversion_is_repeated),
        cmocka_unit_test(test_the_pass_leaves_room_for_clients),
        cmocka_unit_test(test_overwritten_values_leave_the_dictionary),
        cmocka_unit_test(test_new_kind_of_values_gets_a_dictionary),
        cmocka_unit_test(test_rotation_waits_for_a_hidden_record),
        cmocka_unit_test(test_bit_flips),
        cmocka_unit_test(test_lost_dictionary_stays_until_its_records_are_rebuilt),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
