// SPDX-License-Identifier: Apache-2.0
// Fetches of uncached pages, with LMDB and the kernel's page cache.
#include "base/err.h"
#include "node/data/pacing/passes.h"
#include "node/store/memory/state.h"
#include "node/store/tree/lmdb_resident.h"
#include "node/store/tree/lmdb_state.h"
#include "tests/lib/store_kit.h"
#include "tests/lib/store_site.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cmocka.h>

enum { KEYS = 6000, LARGE_EVERY = 100, ROUNDS_MAX = 8 };

static struct site site;
static char small[500], large[200 << 10];
static int fd;
static atomic_bool is_disk_stalled;
static uint64_t now_ms = 1000000;

// Injects disk latency: the thread that waits for reads learns of none while the disk is stalled.
ssize_t slow_pread(int file, void *buf, size_t nbytes, off_t offset) __asm__("pread");
ssize_t slow_pread(int file, void *buf, size_t nbytes, off_t offset)
{
    while (is_disk_stalled && gettid() != getpid())
        usleep(1000);
    return syscall(SYS_pread64, file, buf, nbytes, offset);
}

static size_t resident_pages(void)
{
    static unsigned char pages[1 << 16];
    size_t size = (size_t)lseek(fd, 0, SEEK_END), count = 0;
    void *bytes = mmap(NULL, size, PROT_READ, MAP_SHARED, fd, 0);

    assert_true(size / (size_t)getpagesize() < sizeof pages);
    assert_int_equal(mincore(bytes, size, pages), 0);
    for (size_t i = 0; i < size / (size_t)getpagesize(); i++)
        count += pages[i] & 1;
    munmap(bytes, size);
    return count;
}

static const char *value_of(int number)
{
    return number % LARGE_EVERY ? small : large;
}

static int begin(void **state)
{
    char path[sizeof site.path + 32];

    (void)state;
    memset(small, 's', sizeof small - 1);
    memset(large, 'l', sizeof large - 1);
    site_make(&site);
    site.settings.segment_bytes = 16 << 20;
    site.settings.memtable_bytes = 32 << 20;
    assert_int_equal(site_open(&site), 0);
    site_declare(&site);
    for (int i = 0; i < KEYS; i++) {
        assert_int_equal(site_put(&site, i, value_of(i)), 0);
        site_turn(&site);
        assert_int_equal(i % LARGE_EVERY ? 0 : store_flush(site.store), 0);
    }
    assert_int_equal(store_close(site.store), 0);
    assert_int_equal(site_open(&site), 0);
    snprintf(path, sizeof path, "%s/tree/data.mdb", site.path);
    fd = open(path, O_RDONLY | O_CLOEXEC);
    return fdatasync(fd);
}

static int end(void **state)
{
    (void)state;
    is_disk_stalled = false;
    close(fd);
    store_abandon(site.store);
    site_done(&site);
    return 0;
}

static void turn(void)
{
    store_turn_end(site.store, now_ms);
    arena_reset(&site.arena);
}

// Reopening unmaps the pages, which the kernel would otherwise keep. The store then has to notice.
static void evict(void)
{
    size_t before = resident_pages();

    turn();
    assert_int_equal(site.store->tree->calls->reopen(site.store->tree), 0);
    assert_int_equal(posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED), 0);
    if (before > KEYS / 8 && resident_pages() > before / 2) {
        print_message("this file system does not evict pages\n");
        skip();
    }
    now_ms += 50;
    turn();
    assert_true(store_cache(site.store)->is_partial);
}

static void reads_complete(void)
{
    turn();
    for ((void)store_fetched(site.store); store_cache(site.store)->reads_in_flight;
         (void)store_fetched(site.store))
        usleep(100);
}

static uint64_t key_fetch(int number)
{
    char name[16];
    struct key key = kit_key_number(number, name);
    size_t bytes;

    return store_fetch_key(site.store, &key, &bytes);
}

// Fetches as a request at the gate would. Returns how many pages are resident then.
static size_t fetch_all(uint64_t (*fetch)(int), int argument)
{
    for (int round = 0; fetch(argument); round++) {
        assert_true(round < ROUNDS_MAX);
        reads_complete();
    }
    return resident_pages();
}

static void a_cached_file_needs_no_checks(void **state)
{
    static char bytes[1 << 20];

    (void)state;
    for (int period = 0; period < 1000 && store_cache(site.store)->is_partial; period++) {
        for (off_t at = 0; slow_pread(fd, bytes, sizeof bytes, at) > 0;)
            at += (off_t)sizeof bytes;
        now_ms += 50;
        turn();
    }
    assert_false(store_cache(site.store)->is_partial);
}

// The kernel has been given all reads before any of them is seen to complete.
static void many_reads_are_in_flight_and_a_cached_one_passes(void **state)
{
    uint64_t tickets[64];
    size_t before = 0;

    (void)state;
    evict();
    for (int i = 1; i < LARGE_EVERY; i++) // the branches
        before = fetch_all(key_fetch, i);
    is_disk_stalled = true;
    for (int i = 0; i < 64; i++)
        tickets[i] = key_fetch(1001 + i);
    turn();
    assert_true(store_cache(site.store)->reads_in_flight >= 16);
    while (resident_pages() < before + 16)
        usleep(1000);
    assert_int_equal(key_fetch(1), 0);
    assert_int_equal(site_value_is(&site, 1, small), 1);
    for (int i = 0; i < 64; i++)
        assert_true(tickets[i] == 0 || tickets[i] > store_fetched(site.store));
    is_disk_stalled = false;
    reads_complete();
    for (int i = 0; i < 64; i++)
        assert_true(tickets[i] <= store_fetched(site.store));
}

static void a_fetched_key_is_read_without_the_disk(void **state)
{
    (void)state;
    evict();
    for (int i = 0; i < 2 * KEYS; i += 50) { // small, large and absent ones
        size_t pages = fetch_all(key_fetch, i);

        assert_int_equal(site_value_is(&site, i, value_of(i)), i < KEYS);
        assert_true(resident_pages() <= pages);
    }
}

// The store remembers where it found a key, and must not take that for the page being there.
static void a_key_that_was_read_is_fetched_again_after_eviction(void **state)
{
    const struct lmdb_view *view = &lmdb_of(site.store->tree)->ahead.view;
    size_t pages;

    (void)state;
    evict();
    (void)fetch_all(key_fetch, 1);
    assert_int_equal(site_value_is(&site, 1, small), 1);
    assert_int_equal(madvise((void *)(uintptr_t)view->bytes, view->size, MADV_DONTNEED), 0);
    assert_int_equal(posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED), 0);
    now_ms += 50;
    turn();
    assert_int_not_equal(key_fetch(1), 0);
    pages = fetch_all(key_fetch, 1);
    assert_int_equal(site_value_is(&site, 1, small), 1);
    assert_true(resident_pages() <= pages);
}

// Requests one cached key until the store relies on its bitmap of cached pages.
static void bitmap_start(void)
{
    evict();
    for (int period = 0; period < 10 || !lmdb_of(site.store->tree)->ahead.resident->valid_periods;
         period++) {
        assert_true(period < 1000);
        (void)fetch_all(key_fetch, 1);
        for (int i = 0; i < 1000; i++)
            (void)key_fetch(1);
        now_ms += 50;
        turn();
    }
    reads_complete();
}

static void a_batched_search_follows_only_cached_pages(void **state)
{
    struct lmdb_ahead *ahead = &lmdb_of(site.store->tree)->ahead;
    uint8_t tree_key[TREE_KEY_SIZE];
    char name[16];
    size_t pages;

    (void)state;
    bitmap_start();
    lmdb_places_clear(ahead->places);
    pages = resident_pages();
    for (int i = 200; i >= 1; i--) {
        struct key key = kit_key_number(i, name);

        store_expect(site.store, &key, 1);
        key_tree(&key, tree_key);
    }
    assert_non_null(lmdb_ahead_guess(ahead, tree_key));
    assert_true(resident_pages() <= pages);
}

static void a_stale_bit_costs_one_read_and_misleads_no_scan(void **state)
{
    const struct lmdb_ahead *ahead = &lmdb_of(site.store->tree)->ahead;
    char name[16];
    struct key key = kit_key_number(1, name);
    size_t pages;

    (void)state;
    for (int is_scan = 0; is_scan < 2; is_scan++) {
        bitmap_start();
        assert_int_equal(key_fetch(1), 0);
        assert_int_equal(
            madvise((void *)(uintptr_t)ahead->view.bytes, ahead->view.size, MADV_DONTNEED), 0);
        assert_int_equal(posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED), 0);
        pages = resident_pages();
        if (is_scan) {
            assert_int_not_equal(store_fetch_item(site.store, &key, &(size_t){0}), 0);
            assert_int_not_equal(store_fetch_verify(site.store, &key), 0);
        } else {
            assert_int_equal(key_fetch(1), 0);
            assert_int_equal(site_value_is(&site, 1, small), 1);
            assert_true(resident_pages() <= pages + 1);
        }
        reads_complete();
    }
}

static struct store_scan scan;

static uint64_t scan_fetch(int unused)
{
    (void)unused;
    return store_fetch_scan(site.store, &scan, NULL);
}

static void a_fetched_scan_is_read_without_the_disk(void **state)
{
    static const size_t limits[][2] = {{1, 1}, {50, 1 << 20}, {1024, 30000}, {1024, 1 << 20}};
    uint8_t after[TREE_KEY_SIZE];
    struct store_page page;

    (void)state;
    for (uint32_t i = 0; i < sizeof limits / sizeof *limits; i++) {
        scan = (struct store_scan){i % KIT_SHARDS, NULL, (uint32_t)limits[i][0], limits[i][1]};
        evict();
        page.more = true;
        for (int count = 0; count < 30 && page.more; count++) {
            size_t pages = fetch_all(scan_fetch, 0);

            assert_int_equal(store_scan(site.store, &scan, &site.arena, &page), 0);
            assert_true(resident_pages() <= pages);
            scan.after = memcpy(after, page.reached, sizeof after);
        }
        assert_true(resident_pages() * (size_t)getpagesize() < (size_t)lseek(fd, 0, SEEK_END) / 2);
    }
}

static struct store_list list;
static struct store_ask ask;

static uint64_t list_fetch(int unused)
{
    (void)unused;
    return store_fetch_list(site.store, &list, &site.arena);
}

static uint64_t missing_fetch(int unused)
{
    (void)unused;
    return store_fetch_missing(site.store, &ask, &site.arena);
}

static void a_fetched_listing_is_read_without_the_disk(void **state)
{
    struct store_listed page;
    size_t pages;

    (void)state;
    list = (struct store_list){.seed = 7, .bucket = kit_key("k").bucket, .items_max = 100};
    evict();
    pages = fetch_all(list_fetch, 0);
    assert_int_equal(store_list(site.store, &list, &site.arena, &page), 0);
    assert_int_equal(page.count, 100);
    assert_true(resident_pages() <= pages);
}

static void fetched_missing_writes_are_read_without_the_disk(void **state)
{
    struct store_effects effects;
    size_t pages;

    (void)state;
    ask = (struct store_ask){1, store_clock(site.store, 1), NULL, 20, 1 << 20, NULL};
    evict();
    pages = fetch_all(missing_fetch, 0);
    assert_int_equal(store_missing(site.store, &ask, &site.arena, &effects), 0);
    assert_int_equal(effects.count, 20);
    assert_true(resident_pages() <= pages);
}

static void many_missing_writes_are_read_in_short_bursts(void **state)
{
    struct store_effects effects;

    (void)state;
    ask = (struct store_ask){1, store_clock(site.store, 1), NULL, 512, 16 << 20, NULL};
    evict();
    for (int round = 0; round < 5; round++) {
        assert_true(missing_fetch(0));
        assert_in_range(store_cache(site.store)->reads_in_flight, 1, 2 * STORE_BURST_READS);
        reads_complete();
    }
    assert_int_equal(store_missing_cached(site.store, &ask, &site.arena, &effects), 0);
    assert_true(effects.more);
    assert_in_range(effects.count, 2, 200);
    // The repair of corruption must not depend on the cache.
    assert_int_equal(store_missing(site.store, &ask, &site.arena, &effects), 0);
    assert_int_equal(effects.count, 512);
    reads_complete();
}

static void the_scrub_keeps_to_its_budget_without_lagging(void **state)
{
    enum { SECONDS = 10, BUDGET = 20, STEP_READS = 60 };
    struct passes *passes = store_passes(site.store);
    uint64_t before;

    (void)state;
    evict();
    before = store_cache(site.store)->reads;
    passes->reads_per_s = BUDGET;
    passes->period_ms = 1000;
    now_ms += site.settings.recount_ms;
    for (int i = 0; i < SECONDS * 100; i++, now_ms += 10)
        reads_complete();
    assert_in_range(store_cache(site.store)->reads - before, SECONDS * BUDGET * 3 / 4,
                    SECONDS * BUDGET + STEP_READS);
    assert_in_range(passes_lag_ms(passes, PASS_SCRUB, now_ms), 0, 1000);
    assert_true(passes_period_ms(passes, PASS_SCRUB, now_ms) > 2 * SECONDS * 1000);
}

// Prefetches the leaves of the first keys, as a checkpoint does.
static void leaves_prefetch(int count)
{
    struct tree *tree = site.store->tree;
    uint8_t tree_key[TREE_KEY_SIZE];
    char name[16];

    for (int i = 0; i < count; i++) {
        struct key key = kit_key_number(i, name);

        key_tree(&key, tree_key);
        assert_int_equal(tree->calls->begin(tree), 0);
        tree->calls->prefetch(tree, tree_key);
        tree->calls->abort(tree);
    }
}

static void a_checkpoint_prefetches_again_after_a_disk_read(void **state)
{
    size_t before;

    (void)state;
    evict();
    site.store->tree->calls->wait(site.store->tree);
    for (int i = 0; i < 5000; i++)
        leaves_prefetch(1);
    evict();
    before = resident_pages();
    leaves_prefetch(500);
    for (int ms = 0; resident_pages() < before + 200; ms++) {
        assert_true(ms < 30000);
        usleep(1000);
    }
}

static void a_replay_reads_its_pages_in_parallel(void **state)
{
    enum { WRITES = 1000 };
    struct rusage before, after;

    (void)state;
    site_fill(&site, WRITES, "new");
    store_abandon(site.store);
    assert_int_equal(posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED), 0);
    assert_int_equal(getrusage(RUSAGE_THREAD, &before), 0);
    assert_int_equal(site_open(&site), 0);
    assert_int_equal(getrusage(RUSAGE_THREAD, &after), 0);
    assert_int_equal(site.found.replayed, WRITES);
    assert_in_range(after.ru_majflt - before.ru_majflt, 0, WRITES / 10);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(many_reads_are_in_flight_and_a_cached_one_passes),
        cmocka_unit_test(a_fetched_key_is_read_without_the_disk),
        cmocka_unit_test(a_key_that_was_read_is_fetched_again_after_eviction),
        cmocka_unit_test(a_fetched_scan_is_read_without_the_disk),
        cmocka_unit_test(a_fetched_listing_is_read_without_the_disk),
        cmocka_unit_test(fetched_missing_writes_are_read_without_the_disk),
        cmocka_unit_test(many_missing_writes_are_read_in_short_bursts),
        cmocka_unit_test(a_batched_search_follows_only_cached_pages),
        cmocka_unit_test(a_stale_bit_costs_one_read_and_misleads_no_scan),
        cmocka_unit_test(a_checkpoint_prefetches_again_after_a_disk_read),
        cmocka_unit_test(the_scrub_keeps_to_its_budget_without_lagging),
        cmocka_unit_test(a_replay_reads_its_pages_in_parallel),
        cmocka_unit_test(a_cached_file_needs_no_checks),
    };

    return cmocka_run_group_tests(tests, begin, end);
}
