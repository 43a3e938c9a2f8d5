// SPDX-License-Identifier: Apache-2.0
// Memory is given back when a store over real files is hardly written to any more.
#include "base/err.h"
#include "node/store/checkpoint/checkpointer.h"
#include "node/store/checkpoint/relax.h"
#include "node/store/index/index_state.h"
#include "node/store/memory/state.h"
#include "tests/lib/store_site.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cmocka.h>

enum { PATIENCE_MS = 20000 };

// A thread builds the index, and the store then requests a checkpoint. If that happened during the
// test's writes, it could divide them into two small checkpoints.
static void index_await(struct site *site)
{
    for (int ms = 0; site->store->index->state != INDEX_WHOLE; ms++) {
        site_turn(site);
        assert_true(ms < PATIENCE_MS);
        usleep(1000);
    }
}

static void checkpoint_await(struct site *site)
{
    store_checkpoint(site->store);
    for (int ms = 0; relax_due(site->store) == UINT64_MAX; ms++) {
        site_turn(site);
        assert_true(ms < PATIENCE_MS);
        usleep(1000);
    }
}

// A store with a large checkpoint behind it, which knows that it holds memory for the next.
static void large_checkpoint(struct site *site)
{
    enum { KEYS = 6000 };

    site_make(site);
    site->settings.segment_bytes = 1 << 20;
    site->settings.memtable_bytes = 8 << 20;
    assert_int_equal(site_open(site), 0);
    site_declare(site);
    index_await(site);
    site_fill(site, KEYS, "value");
    checkpoint_await(site);
}

static void test_memory_is_given_back_when_nobody_writes(void **state)
{
    struct site site;
    uint64_t first;

    (void)state;
    large_checkpoint(&site);
    first = relax_due(site.store);
    site_fill(&site, 1000, "newer");
    assert_true(relax_due(site.store) == first);
    store_turn_end(site.store, first);
    assert_true(relax_due(site.store) > first && relax_due(site.store) < UINT64_MAX);
    site_fill(&site, 999, "newest"); // the keys are in the memtable already: no new ones
    assert_int_equal(site_value_is(&site, 5999, "value"), 1);
    store_turn_end(site.store, relax_due(site.store));
    assert_true(relax_due(site.store) == UINT64_MAX);
    assert_int_equal(store_poll(site.store), 0);
    assert_int_equal(site_value_is(&site, 5999, "value"), 1);
    assert_int_equal(site_value_is(&site, 998, "newest"), 1);
    assert_int_equal(site_value_is(&site, 999, "newer"), 1);
    assert_int_equal(store_close(site.store), 0);
    assert_int_equal(site_open(&site), 0);
    assert_int_equal(site.found.keys, 6000);
    assert_int_equal(site_value_is(&site, 998, "newest"), 1);
    assert_int_equal(store_close(site.store), 0);
    site_done(&site);
}

// A few large values are no large checkpoint, and no calm either.
static void test_memory_of_memtables_goes_back_piece_by_piece(void **state)
{
    enum { SIZE = 200 << 10, VALUES = 45 };
    char *value = calloc(1, SIZE + 1);
    struct site site;
    size_t spare;

    (void)state;
    site_make(&site);
    memset(value, 'v', SIZE);
    site.settings.segment_bytes = 4 << 20;
    site.settings.memtable_bytes = 32 << 20;
    site.settings.indexed = false; // which would ask for checkpoints of its own
    assert_int_equal(site_open(&site), 0);
    site_declare(&site);
    site_fill(&site, 3 * VALUES, value);
    checkpoint_await(&site);
    site_fill(&site, VALUES, value);
    spare = site.store->extents.spare.size;
    assert_true(spare > 2 * sizeof(struct extent));
    store_turn_end(site.store, relax_due(site.store));
    assert_int_equal(site.store->extents.spare.size, spare);
    for (; spare; spare -= sizeof(struct extent)) {
        assert_int_equal(site.store->extents.spare.size, spare);
        store_turn_end(site.store, relax_due(site.store));
    }
    store_turn_end(site.store, relax_due(site.store));
    assert_true(relax_due(site.store) == UINT64_MAX);
    assert_int_equal(site_value_is(&site, VALUES - 1, value), 1);
    assert_int_equal(store_close(site.store), 0);
    site_done(&site);
    free(value);
}

// One key that is written again and again makes a long log and the smallest of checkpoints.
static void test_spare_segments_go_when_nobody_writes(void **state)
{
    enum { SEGMENT = 1 << 20, SIZE = 1500, TIMES = 50000 };
    char *value = calloc(1, SIZE + 1);
    struct disk *disk;
    struct site site;

    (void)state;
    site_make(&site);
    memset(value, 'v', SIZE);
    site.settings.segment_bytes = SEGMENT;
    site.settings.memtable_bytes = 32 << 20;
    site.settings.ballast_bytes = 0;
    site.settings.indexed = false;
    assert_int_equal(site_open(&site), 0);
    site_declare(&site);
    disk = site.store->disk;
    for (int i = 0; i < TIMES; i++) {
        site_fill(&site, 1, value);
        site_turn(&site);
    }
    checkpoint_await(&site);
    assert_true(!site.store->checkpointer->relax.reopens && site.store->extents.spare.size == 0);
    assert_true(disk->calls->used(disk) > (uint64_t)SIZE * TIMES);
    store_turn_end(site.store, relax_due(site.store));
    while (disk->calls->wait(disk))
        assert_int_equal(store_poll(site.store), 0);
    assert_in_range(disk->calls->used(disk), SEGMENT, (1 + LOG_SPARES) * SEGMENT);
    assert_int_equal(store_close(site.store), 0);
    site_done(&site);
    free(value);
}

static void test_the_reserve_grows_with_the_data(void **state)
{
    enum { SIZE = 200 << 10 };
    char *value = calloc(1, SIZE + 1);
    char path[FILES_PATH_SIZE + 32];
    struct site site;

    (void)state;
    site_make(&site);
    snprintf(path, sizeof path, "%s/log/ballast", site.path);
    memset(value, 'v', SIZE);
    site.settings.segment_bytes = 4 << 20;
    site.settings.memtable_bytes = 32 << 20;
    site.settings.ballast_bytes = 64 << 20;
    assert_int_equal(site_open(&site), 0);
    site_declare(&site);
    site_fill(&site, 5, value);
    assert_int_equal(files_size(path), 32 << 20);
    site_fill(&site, 90, value); // more than the small reserve admits
    assert_int_equal(files_size(path), 64 << 20);
    store_abandon(site.store);
    assert_int_equal(site_open(&site), 0);
    assert_int_equal(files_size(path), 64 << 20);
    store_abandon(site.store);
    site_done(&site);
    free(value);
}

// It goes on in the file that is open.
static void test_tree_that_was_moved_is_kept_open(void **state)
{
    struct site site;

    (void)state;
    large_checkpoint(&site);
    site_command("mv '%s/data/tree' '%1$s/away' && mkdir '%1$s/data/tree'", site.root);
    store_turn_end(site.store, relax_due(site.store));
    assert_int_equal(store_poll(site.store), 0);
    assert_int_equal(site_value_is(&site, 1, "value"), 1);
    assert_int_equal(site_put(&site, 1, "newer"), 0);
    assert_int_equal(store_close(site.store), 0);
    // The seal is written by name, so that it is beside the file no more.
    site_command("mv '%s/data/tree/seal' '%1$s/away' && rmdir '%1$s/data/tree' && "
                 "mv '%1$s/away' '%1$s/data/tree'",
                 site.root);
    assert_int_equal(site_open(&site), 0);
    assert_int_equal(site.found.keys, 6000);
    assert_int_equal(site_value_is(&site, 1, "newer"), 1);
    assert_int_equal(store_close(site.store), 0);
    site_done(&site);
}

// Nothing can be opened: no descriptors are left.
static void test_tree_that_cannot_be_opened_anew_ends_all(void **state)
{
    struct rlimit before;
    struct rlimit none = {0};
    struct site site;

    (void)state;
    large_checkpoint(&site);
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
    none.rlim_max = before.rlim_max;
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &none), 0);
    store_turn_end(site.store, relax_due(site.store));
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
    assert_int_equal(store_poll(site.store), ERR_IO);
    assert_int_equal(site_value_is(&site, 1, "value"), ERR_IO);
    assert_int_equal(site_put(&site, 1, "value"), ERR_IO);
    store_abandon(site.store);
    assert_int_equal(site_open(&site), 0);
    assert_int_equal(site.found.keys, 6000);
    assert_int_equal(store_close(site.store), 0);
    site_done(&site);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_memory_is_given_back_when_nobody_writes),
        cmocka_unit_test(test_spare_segments_go_when_nobody_writes),
        cmocka_unit_test(test_the_reserve_grows_with_the_data),
        cmocka_unit_test(test_tree_that_was_moved_is_kept_open),
        cmocka_unit_test(test_tree_that_cannot_be_opened_anew_ends_all),
        cmocka_unit_test(test_memory_of_memtables_goes_back_piece_by_piece),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
