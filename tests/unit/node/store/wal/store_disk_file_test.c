// SPDX-License-Identifier: Apache-2.0
// The log's real files: which thread does what, in which order, and what becomes of old segments.
#include "node/store/wal/disk_file.h"
#include "tests/lib/store_site.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cmocka.h>

static pthread_mutex_t sync_gate = PTHREAD_MUTEX_INITIALIZER; // syncs hang while it is locked

// In the place of the C library's, as the next one.
int fdatasync(int fd)
{
    pthread_mutex_lock(&sync_gate);
    pthread_mutex_unlock(&sync_gate);
    return (int)syscall(SYS_fdatasync, fd);
}

static _Atomic pid_t writer;     // the thread of the last write
static atomic_bool write_stalls; // the next one takes 25 ms

ssize_t pwrite(int fd, const void *data, size_t size, off_t offset)
{
    if (atomic_exchange(&write_stalls, false))
        usleep(25000);
    writer = gettid();
    return (ssize_t)syscall(SYS_pwrite64, fd, data, size, offset);
}

static void job_await(struct disk *disk, enum disk_op op, uint64_t segment)
{
    struct disk_done done;

    disk->calls->submit(disk, &(struct disk_job){.op = op, .segment = segment});
    assert_true(disk->calls->wait(disk) && disk->calls->poll(disk, &done) && !done.err);
}

// As many as the log has between two checkpoints wait to be used again, until a trim or a start.
static void test_dropped_segments_stay_as_spares(void **state)
{
    enum { SEGMENT = 4096, KEPT = LOG_MEMTABLES * 2 + 4, MADE = KEPT + 3 };
    struct store_settings settings = {.segment_bytes = SEGMENT, .memtable_bytes = 2 * SEGMENT};
    struct engine_place place = {.no_sync = true};
    struct disk *disk;
    struct site site;

    (void)state;
    site_make(&site);
    assert_int_equal(disk_file_open(site.root, &place, &settings, &disk), 0);
    for (uint64_t segment = 1; segment <= MADE; segment++)
        job_await(disk, DISK_PREPARE, segment);
    for (uint64_t segment = 1; segment <= MADE; segment++)
        job_await(disk, DISK_DROP, segment);
    assert_int_equal(disk->calls->used(disk), KEPT * SEGMENT);
    job_await(disk, DISK_PREPARE, MADE + 1);
    assert_int_equal(disk->calls->used(disk), KEPT * SEGMENT);
    disk->calls->close(disk);
    assert_int_equal(disk_file_open(site.root, &place, &settings, &disk), 0);
    assert_int_equal(disk->calls->used(disk), (1 + 4) * SEGMENT);
    job_await(disk, DISK_TRIM, 0);
    assert_int_equal(disk->calls->used(disk), SEGMENT);
    disk->calls->close(disk);
    site_done(&site);
}

static void write_give(struct disk *disk, uint64_t offset, size_t size, bool sync)
{
    static const uint8_t bytes[100 << 10];

    disk->calls->submit(disk,
                        &(struct disk_job){DISK_WRITE, 1, offset, {bytes, size}, sync, offset});
}

// Whether this thread has done the write that ends next.
static bool is_written_here(struct disk *disk, uint64_t offset)
{
    struct disk_done done;

    assert_true(disk->calls->wait(disk) && disk->calls->poll(disk, &done));
    assert_true(!done.err && done.tag == offset);
    return writer == gettid();
}

// Not the first one, which opens the segment, nor large ones, nor any that would overtake another,
// nor those behind one that the kernel has held up.
static void test_light_writes_need_no_thread(void **state)
{
    struct store_settings settings = {.segment_bytes = 1 << 20, .interval_ms = 1000};
    struct engine_place place = {.no_sync = true};
    struct disk *disk;
    struct site site;

    (void)state;
    site_make(&site);
    assert_int_equal(disk_file_open(site.root, &place, &settings, &disk), 0);
    job_await(disk, DISK_PREPARE, 1);
    write_give(disk, 0, 10, false);
    assert_false(is_written_here(disk, 0));
    write_give(disk, 10, 100 << 10, false);
    assert_false(is_written_here(disk, 10));
    write_give(disk, 200000, 10, true);
    write_give(disk, 200010, 10, false);
    assert_false(is_written_here(disk, 200000));
    assert_false(is_written_here(disk, 200010));
    atomic_store(&write_stalls, true);
    write_give(disk, 200030, 10, false);
    assert_true(is_written_here(disk, 200030));
    write_give(disk, 200040, 10, false);
    assert_false(is_written_here(disk, 200040));
    disk->calls->close(disk);
    site_done(&site);
}

static void test_writes_pass_a_sync_that_hangs(void **state)
{
    struct store_settings settings = {.segment_bytes = 1 << 20, .interval_ms = 1000};
    struct disk_done done;
    struct disk *disk;
    struct site site;

    (void)state;
    site_make(&site);
    assert_int_equal(disk_file_open(site.root, &(struct engine_place){0}, &settings, &disk), 0);
    job_await(disk, DISK_PREPARE, 1);
    write_give(disk, 0, 10, false);
    assert_false(is_written_here(disk, 0));
    pthread_mutex_lock(&sync_gate);
    disk->calls->submit(disk, &(struct disk_job){.op = DISK_SYNC, .segment = 1, .tag = 1});
    write_give(disk, 10, 10, false);
    assert_false(is_written_here(disk, 10));
    assert_false(disk->calls->poll(disk, &done));
    pthread_mutex_unlock(&sync_gate);
    assert_true(disk->calls->wait(disk) && disk->calls->poll(disk, &done));
    assert_true(done.op == DISK_SYNC && done.tag == 1 && !done.err);
    disk->calls->close(disk);
    site_done(&site);
}

// Writes wait for the writer behind one that fails: none of them is done.
static void test_nothing_is_written_behind_a_failed_write(void **state)
{
    struct store_settings settings = {.segment_bytes = 4096};
    struct engine_place place = {.no_sync = true};
    struct buffer bytes = {0};
    struct disk_done done;
    struct disk *disk;
    struct site site;

    (void)state;
    site_make(&site);
    assert_int_equal(disk_file_open(site.root, &place, &settings, &disk), 0);
    disk->calls->submit(disk, &(struct disk_job){.op = DISK_PREPARE, .segment = 1});
    assert_true(disk->calls->wait(disk) && disk->calls->poll(disk, &done) && !done.err);
    for (uint64_t segment = 2; segment > 0; segment--) {
        struct disk_job job = {DISK_WRITE, segment, 0, slice_of_text("bytes"), true, segment};

        disk->calls->submit(disk, &job); // of the second one there is no file
    }
    for (uint64_t segment = 2; segment > 0; segment--) {
        assert_true(disk->calls->wait(disk) && disk->calls->poll(disk, &done));
        assert_true(done.tag == segment && done.err);
    }
    assert_int_equal(disk->calls->read(disk, 1, &bytes), 0);
    assert_true(bytes.size == 4096 && bytes.data[0] == 0);
    buffer_done(&bytes);
    disk->calls->close(disk);
    site_done(&site);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_dropped_segments_stay_as_spares),
        cmocka_unit_test(test_light_writes_need_no_thread),
        cmocka_unit_test(test_writes_pass_a_sync_that_hangs),
        cmocka_unit_test(test_nothing_is_written_behind_a_failed_write),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
