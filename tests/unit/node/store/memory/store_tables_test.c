// SPDX-License-Identifier: Apache-2.0
// The memory of memtable and dot log: what is used again, and what stands where.
#include "base/rng.h"
#include "node/store/memory/dot_log.h"
#include "node/store/memory/memtable.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static struct extent_pool pool;

static struct memtable_entry *memtable_write(struct memtable *table, uint64_t number, size_t size)
{
    uint8_t key[TREE_KEY_SIZE] = {0};
    uint8_t record[4096];

    bytes_put_u64_big(key, rng_mix(number));
    memset(record, (uint8_t)(number + size), size);
    return memtable_set(table, key, 0, slice_of(record, size), 1);
}

static void test_memtable_uses_replaced_records_again_after_the_turn(void **state)
{
    struct memtable *table = memtable_new(&pool);
    const uint8_t *read = memtable_write(table, 1, 100)->record;
    uint64_t bytes;

    (void)state;
    memtable_write(table, 1, 99);
    memtable_write(table, 2, 100);
    for (size_t i = 0; i < 100; i++)
        assert_int_equal(read[i], 1 + 100);
    bytes = memtable_bytes(table);
    for (uint32_t turn = 0; turn < 1000; turn++) {
        memtable_turn_end(table);
        memtable_write(table, 1 + turn % 2, 97 + turn % 16);
    }
    assert_int_equal(memtable_bytes(table), bytes);
    memtable_free(table);
}

// Large enough for huge pages, with records of all sizes that are written twice.
static void test_a_large_memtable_holds_each_record(void **state)
{
    enum { KEYS = 100000 };
    struct memtable *table = memtable_new(&pool);
    uint8_t key[TREE_KEY_SIZE] = {0};

    (void)state;
    for (uint32_t n = 0; n < 2 * KEYS; n++) {
        memtable_write(table, n % KEYS, n % 1000 ? 1 + n % 77 : 3000);
        if (n % 10 == 0)
            memtable_turn_end(table);
    }
    assert_int_equal(memtable_keys(table), KEYS);
    for (uint32_t n = KEYS; n < 2 * KEYS; n++) {
        const struct memtable_entry *entry;

        bytes_put_u64_big(key, rng_mix(n - KEYS));
        entry = memtable_find(table, key);
        assert_int_equal(entry->size, n % 1000 ? 1 + n % 77 : 3000);
        assert_int_equal(entry->record[0], (uint8_t)(n - KEYS + entry->size));
        assert_int_equal(entry->record[entry->size - 1], entry->record[0]);
    }
    memtable_free(table);
    extent_pool_drain(&pool);
}

// Fills so many pieces, and returns how many bytes the pool has when they are given up.
static size_t pool_after(size_t count, size_t size)
{
    struct extents extents = {.pool = &pool};
    const struct extent *spare;
    size_t bytes = 0;

    for (size_t i = 0; i < count; i++)
        memset(extents_alloc(&extents, size), 1, size);
    assert_int_equal(extents.used, count * size);
    extents_done(&extents);
    spare = (const void *)pool.spare.data;
    for (size_t i = 0; i < pool.spare.size / sizeof *spare; i++)
        bytes += spare[i].size;
    return bytes;
}

// Also where the size of records changes, the pool has no more than the largest memtable had.
static void test_extents_are_used_again(void **state)
{
    enum { MIB = 1 << 20 };

    (void)state;
    assert_int_equal(pool_after(16 * 1024, 1024), 16 * MIB);
    assert_int_equal(pool_after(4 * 1024, 1024), 16 * MIB);
    assert_int_equal(pool_after(16, MIB), 16 * MIB);
    assert_int_equal(pool_after(16 * 1024, 1024), 16 * MIB);
    assert_int_equal(pool_after(17, MIB), 24 * MIB);
    extent_pool_drain(&pool);
    assert_int_equal(pool.spare.size, 0);
}

// A shard with more dots than are noted has some in the index, and one with few has none there.
static void test_dot_log_has_dots_whether_noted_or_indexed(void **state)
{
    static const uint64_t counts[] = {1500, 10};
    uint8_t key[TREE_KEY_SIZE] = {0};
    struct dot_log log;

    (void)state;
    dot_log_init(&log, 8 << 20);
    for (uint32_t shard = 0; shard < 2; shard++) {
        struct clock gone = {0};

        for (uint64_t n = 1; n <= counts[shard]; n++) {
            bytes_put_u64(key, n);
            dot_log_note(&log, shard, (struct dot){7, n}, key);
        }
        clock_add_run(&gone, (struct run){7, 3, counts[shard] - 1});
        dot_log_remove_all(&log, shard, &gone);
        for (uint64_t n = 1; n <= counts[shard]; n++) {
            const uint8_t *found = dot_log_find(&log, shard, (struct dot){7, n});

            assert_int_equal(found ? bytes_u64(found) : 0,
                             clock_contains(&gone, (struct dot){7, n}) ? 0 : n);
        }
        clock_done(&gone);
    }
    assert_int_equal(log.noted, 1 + 3);
    dot_log_index_all(&log);
    assert_int_equal(log.noted, 0);
    assert_int_equal(log.count, 3 + 3);
    assert_int_equal(dot_log_of_key(&log, key, NULL)->dot.counter, counts[1]);
    dot_log_done(&log);
}

// Each key has two dots. Every third dot is removed, some before they are linked by key.
static void test_dot_log_finds_the_dots_of_a_key(void **state)
{
    enum { KEYS = 100000 };
    uint8_t key[TREE_KEY_SIZE] = {0};
    struct dot_log log;

    (void)state;
    dot_log_init(&log, 64 << 20);
    for (uint64_t n = 1; n <= 2 * KEYS; n++) {
        bytes_put_u64(key, n % KEYS);
        dot_log_add(&log, 0, (struct dot){7, n}, key);
        if (n == 1000)
            assert_non_null(dot_log_of_key(&log, key, NULL));
    }
    for (uint64_t n = 3; n <= 2 * KEYS; n += 3)
        assert_true(dot_log_remove(&log, 0, (struct dot){7, n}));
    for (uint64_t n = 1; n <= KEYS; n++) {
        uint64_t sum = 0;

        bytes_put_u64(key, n % KEYS);
        for (const struct dot_entry *at = NULL; (at = dot_log_of_key(&log, key, at));)
            sum += at->dot.counter;
        assert_int_equal(sum, (n % 3 ? n : 0) + ((n + KEYS) % 3 ? n + KEYS : 0));
    }
    dot_log_done(&log);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_memtable_uses_replaced_records_again_after_the_turn),
        cmocka_unit_test(test_a_large_memtable_holds_each_record),
        cmocka_unit_test(test_dot_log_has_dots_whether_noted_or_indexed),
        cmocka_unit_test(test_dot_log_finds_the_dots_of_a_key),
        cmocka_unit_test(test_extents_are_used_again),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
