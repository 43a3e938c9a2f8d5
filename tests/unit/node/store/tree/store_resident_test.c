// SPDX-License-Identifier: Apache-2.0
// The bitmap of cached pages, over a sparse file in memory whose holes are not resident.
#include "node/store/tree/lmdb_resident.h"

#include "node/store/engine.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cmocka.h>

static const uint64_t gib = 1 << 30, hot = 0, page = 4 << 20;

static struct lmdb_env env;
static struct store_cache status;
static struct resident resident;
static uint64_t now_ms;
static long faults;
static int fd;

// Real major faults, as of the test's own code, would discard the bitmap at random times.
int injected_getrusage(int who, struct rusage *usage) __asm__("getrusage");
int injected_getrusage(int who, struct rusage *usage)
{
    (void)who;
    *usage = (struct rusage){.ru_majflt = faults};
    return 0;
}

static void page_load(uint64_t offset)
{
    assert_int_equal(pwrite(fd, "x", 1, (off_t)offset), 1);
}

static void page_evict(uint64_t offset)
{
    assert_int_equal(
        fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)offset, 2 << 20), 0);
}

// Lets time pass while requests read a cached page.
static void serve(int ms)
{
    for (; ms > 0; ms -= 50) {
        for (int i = 0; i < 100; i++)
            assert_int_equal(resident_want_recent(&resident, hot), 0);
        resident.fetched = fetcher_wait(resident.fetcher);
        resident_turn(&resident, now_ms += 50);
    }
}

static int begin(void **state)
{
    char path[32];

    (void)state;
    fd = memfd_create("resident", MFD_CLOEXEC);
    snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    assert_int_equal(mdb_env_create(&env.env), 0);
    assert_int_equal(mdb_env_open(env.env, path, MDB_NOSUBDIR | MDB_NOLOCK, 0600), 0);
    assert_int_equal(ftruncate(fd, (off_t)gib), 0);
    env.map_bytes = 20 * gib + (64 << 10);
    env.seen = mmap(NULL, env.map_bytes, PROT_READ, MAP_SHARED, fd, 0);
    assert_ptr_not_equal(env.seen, MAP_FAILED);
    resident = (struct resident){.env = &env, .status = &status};
    resident.fetcher = fetcher_new(fd, &(struct engine_place){0}, &status);
    resident_begin(&resident);
    page_load(page);
    serve(3000);
    assert_true(resident_was_seen(&resident, page));
    return 0;
}

static int end(void **state)
{
    (void)state;
    fetcher_free(resident.fetcher);
    resident_done(&resident);
    munmap((void *)(uintptr_t)env.seen, env.map_bytes);
    mdb_env_close(env.env);
    return close(fd);
}

static void a_bit_lasts_two_seconds_and_exact_checks_ignore_it(void **state)
{
    (void)state;
    page_evict(page);
    serve(1950);
    assert_int_equal(resident_want_recent(&resident, page), 0);
    assert_int_not_equal(resident_want(&resident, page, 1), 0);
    serve(50);
    assert_int_not_equal(resident_want_recent(&resident, page), 0);
}

static void a_bit_expires_while_the_loop_sleeps(void **state)
{
    (void)state;
    page_evict(page);
    resident_turn(&resident, now_ms += 2000);
    assert_false(resident_was_seen(&resident, page));
}

static void a_page_that_has_arrived_is_not_fetched(void **state)
{
    (void)state;
    assert_false(resident_was_seen(&resident, 2 * page));
    page_load(2 * page);
    assert_int_equal(resident_want_recent(&resident, 2 * page), 0);
}

static void a_fault_discards_the_bitmap(void **state)
{
    (void)state;
    page_evict(page);
    faults += 1;
    serve(500);
    assert_false(resident_was_seen(&resident, page));
    assert_true(resident_was_seen(&resident, hot));
}

static void a_fault_discards_the_bitmap_within_the_turn(void **state)
{
    int stale = 0;

    (void)state;
    page_evict(page);
    faults += 1;
    for (int i = 0; i < 4000; i++)
        stale += resident_was_seen(&resident, page);
    assert_in_range(stale, 0, 128);
}

static void a_fault_discards_exact_answers_within_the_turn(void **state)
{
    int stale = 0;

    (void)state;
    assert_int_equal(resident_want(&resident, page, 1), 0);
    page_evict(page);
    faults += 1;
    while (stale < 4000 && resident_want(&resident, page, 1) == 0)
        stale += 1;
    assert_in_range(stale, 0, 128);
}

static void forgotten_bits_do_not_return(void **state)
{
    (void)state;
    page_evict(page);
    resident_forget(&resident);
    assert_false(resident_was_seen(&resident, page));
    serve(500);
    assert_false(resident_was_seen(&resident, page));
}

static void frequent_faults_turn_the_bitmap_off_for_a_while(void **state)
{
    (void)state;
    for (int i = 0; i < 100; i++, faults++)
        serve(200);
    assert_false(resident_was_seen(&resident, hot));
    serve(4100);
    assert_true(resident_was_seen(&resident, hot));
}

static void frequent_misses_turn_the_bitmap_off_for_a_while(void **state)
{
    (void)state;
    for (uint64_t i = 2; i < 50; i++)
        assert_int_not_equal(resident_want_recent(&resident, i * page), 0);
    serve(50);
    assert_false(resident_was_seen(&resident, hot));
    serve(1000);
    assert_true(resident_was_seen(&resident, hot));
}

static void the_bitmap_grows_with_a_large_file(void **state)
{
    (void)state;
    page_load(env.map_bytes - 1);
    assert_int_equal(resident_want_recent(&resident, env.map_bytes - 1), 0);
    serve(50);
    assert_true(resident_was_seen(&resident, env.map_bytes - 1));
    for (uint64_t i = 0; i < 20; i++)
        assert_int_equal(resident_was_seen(&resident, i * gib + page), i == 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_bit_lasts_two_seconds_and_exact_checks_ignore_it, begin,
                                        end),
        cmocka_unit_test_setup_teardown(a_bit_expires_while_the_loop_sleeps, begin, end),
        cmocka_unit_test_setup_teardown(a_page_that_has_arrived_is_not_fetched, begin, end),
        cmocka_unit_test_setup_teardown(a_fault_discards_the_bitmap, begin, end),
        cmocka_unit_test_setup_teardown(a_fault_discards_the_bitmap_within_the_turn, begin, end),
        cmocka_unit_test_setup_teardown(a_fault_discards_exact_answers_within_the_turn, begin, end),
        cmocka_unit_test_setup_teardown(forgotten_bits_do_not_return, begin, end),
        cmocka_unit_test_setup_teardown(frequent_faults_turn_the_bitmap_off_for_a_while, begin,
                                        end),
        cmocka_unit_test_setup_teardown(frequent_misses_turn_the_bitmap_off_for_a_while, begin,
                                        end),
        cmocka_unit_test_setup_teardown(the_bitmap_grows_with_a_large_file, begin, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
