// SPDX-License-Identifier: Apache-2.0
// The order of a memtable and of index notes, even where many keys begin alike.
#include "base/bytes.h"
#include "base/check.h"
#include "base/rng.h"
#include "node/data/hash.h"
#include "node/store/index/index_notes.h"
#include "node/store/memory/memtable.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

enum { KEYS = 200000 }; // put right one by one, these would take minutes

static void test_group(void **state)
{
    struct memtable_entry *entries = memory_new(KEYS * sizeof *entries);
    struct memtable_order *order = memory_new(KEYS * sizeof *order);
    struct rng rng;

    (void)state;
    rng_init(&rng, 1);
    for (int i = 0; i < KEYS; i++) {
        uint64_t front = i % 10 ? 7 : rng_u64(&rng);

        if (i % 100 == 0) // the upper half is that of the group, or of a few other keys
            front &= i % 200 ? UINT32_MAX : ~(uint64_t)0 >> 24;
        bytes_put_u64_big(entries[i].tree_key, front);
        bytes_put_u64_big(entries[i].tree_key + 8, rng_u64(&rng));
        order[i] = (struct memtable_order){front, &entries[i]};
    }
    memtable_sort(order, KEYS);
    for (int i = 1; i < KEYS; i++)
        assert_true(memcmp(order[i - 1].entry->tree_key, order[i].entry->tree_key, 16) < 0);
    free(order);
    free(entries);
}

// Names repeat, differ only in their trailing zeros, and share prefixes of many lengths.
static void test_index_notes(void **state)
{
    struct index_notes notes = {0};
    struct index_stretch stretches[8];
    uint64_t sum = 0;
    struct rng rng;
    size_t count;

    (void)state;
    rng_init(&rng, 1);
    for (int i = 0; i < 20000; i++) {
        uint8_t name[300] = {1};
        size_t size = 1 + rng_below(&rng, i % 2 ? sizeof name - 1 : 20);

        name[size] = (uint8_t)(rng_below(&rng, 3) * 127);
        name[size / 2] |= (uint8_t)rng_below(&rng, 2);
        if (i % 8 == 0) // these end in parts of two or three notes
            bytes_put_u64(name + 1, rng_u64(&rng));
        index_notes_add_stale(&notes, slice_of(name, size + 1));
        sum += hash_64(slice_of(name, size + 1));
    }
    index_notes_settle(&notes);
    count = index_notes_between(&notes, (struct slice){0}, (struct slice){0}, false, stretches);
    for (size_t i = 0; i < count; i++) {
        for (const struct index_note *at = stretches[i].at; at < stretches[i].end; at++) {
            assert_true(at == stretches[i].at || slice_compare(at[-1].name, at->name) <= 0);
            sum -= hash_64(at->name);
        }
    }
    assert_int_equal(sum, 0);
    index_notes_done(&notes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_group),
        cmocka_unit_test(test_index_notes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
