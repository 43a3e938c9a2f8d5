// SPDX-License-Identifier: Apache-2.0
// The change log: what it gives back after checkpoints, crashes, trimming and corruption. Most
// tests run over files in memory and in a directory.
#include "node/store/feed/feed_files.h"
#include "tests/lib/files.h"
#include "tests/lib/store_kit.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

enum { BOUND = 64 << 10 };

struct bench {
    struct kit kit;
    struct feed_files *files;
    int directory; // -1: the files are in memory
    char path[FILES_PATH_SIZE];
};

// The numbers of the keys that the log names.
struct seen {
    int first, last, count;
    int stop_at; // the number before which to stop
};

static void bench_open(struct bench *bench)
{
    kit_init(&bench->kit, 1 << 20);
    assert_int_equal(store_flush(bench->kit.store), 0);
    kit_crash(&bench->kit, DISK_CRASH_KEEP);
    bench->kit.settings.feed_bytes = BOUND;
    bench->kit.settings.feed_files = bench->files;
    assert_int_equal(kit_open(&bench->kit), 0);
}

static int in_memory(void **state)
{
    struct bench *bench = *state = calloc(1, sizeof *bench);

    bench->directory = -1;
    bench->files = feed_files_memory(NULL);
    bench_open(bench);
    return 0;
}

static int in_directory(void **state)
{
    struct bench *bench = *state = calloc(1, sizeof *bench);

    files_make_folder(bench->path);
    bench->directory = open(bench->path, O_RDONLY | O_DIRECTORY);
    bench->files = feed_files_open(bench->directory, true);
    bench_open(bench);
    return 0;
}

static int bench_free(void **state)
{
    struct bench *bench = *state;

    kit_done(&bench->kit);
    bench->files->calls->close(bench->files);
    if (bench->directory >= 0) {
        close(bench->directory);
        files_remove_folder(bench->path);
    }
    free(bench);
    return 0;
}

static void put_keys(struct bench *bench, int from, int to)
{
    for (int i = from; i < to; i++) {
        char name[16];

        (void)kit_key_number(i, name);
        assert_int_equal(kit_put(&bench->kit, name, slice_of_text("value")), 0);
        kit_turn(&bench->kit);
    }
}

static bool take(void *data, const struct store_change *change)
{
    struct seen *seen = data;
    int number = 0;

    assert_int_equal(change->kind, STORE_CHANGE_KEY);
    assert_int_equal(clock_size(&change->dots), 1);
    for (size_t at = sizeof "key" - 1; at < change->key.size; at++)
        number = 10 * number + change->key.data[at] - '0';
    if (number == seen->stop_at)
        return false;
    assert_true(seen->count == 0 || number > seen->last);
    seen->first = seen->count++ ? seen->first : number;
    seen->last = number;
    return true;
}

static struct seen read_all(struct bench *bench)
{
    struct seen seen = {.stop_at = -1};
    struct store_changes ask = {0, 1, take, &seen};

    while (ask.from <= store_end(bench->kit.store))
        ask.from = store_changes(bench->kit.store, &ask);
    return seen;
}

static uint64_t file_bytes(struct bench *bench)
{
    struct buffer list = {0};
    uint64_t bytes = 0;

    bench->files->calls->list(bench->files, &list);
    for (size_t at = 0; at < list.size; at += sizeof(struct feed_file))
        bytes += ((struct feed_file *)(void *)(list.data + at))->size;
    buffer_done(&list);
    return bytes;
}

static void a_crash_loses_no_entry_and_repeats_none(void **state)
{
    struct bench *bench = *state;

    put_keys(bench, 0, 600);
    assert_int_equal(kit_checkpoint(&bench->kit), 0);
    put_keys(bench, 600, 900);
    assert_int_equal(read_all(bench).count, 900);
    kit_crash(&bench->kit, DISK_CRASH_LOSE);
    assert_int_equal(kit_open(&bench->kit), 0);
    assert_int_equal(read_all(bench).count, 900);
    assert_int_equal(kit_checkpoint(&bench->kit), 0);
    assert_int_equal(read_all(bench).count, 900);
}

static void reading_continues_at_the_entry_that_was_refused(void **state)
{
    struct bench *bench = *state;
    struct seen seen = {.stop_at = 500};
    struct store_changes ask = {0, SIZE_MAX, take, &seen};

    put_keys(bench, 0, 900);
    assert_int_equal(kit_checkpoint(&bench->kit), 0);
    ask.from = store_changes(bench->kit.store, &ask);
    assert_int_equal(seen.count, 500);
    seen = (struct seen){.stop_at = -1};
    assert_int_equal(store_changes(bench->kit.store, &ask), store_end(bench->kit.store) + 1);
    assert_in_range(seen.first, 300, 500);
    assert_int_equal(seen.last, 899);
}

static void the_oldest_entries_are_trimmed(void **state)
{
    struct bench *bench = *state;
    struct seen seen;

    for (int i = 0; i < 6; i++) {
        put_keys(bench, 1000 * i, 1000 * (i + 1));
        assert_int_equal(kit_checkpoint(&bench->kit), 0);
        assert_true(file_bytes(bench) <= BOUND);
    }
    seen = read_all(bench);
    assert_true(file_bytes(bench) > BOUND * 3 / 4);
    assert_true(seen.first > 0 && seen.last == 5999 && seen.count == 6000 - seen.first);
    kit_crash(&bench->kit, DISK_CRASH_KEEP);
    bench->kit.settings.feed_bytes = 0;
    assert_int_equal(kit_open(&bench->kit), 0);
    assert_int_equal(file_bytes(bench), 0);
}

static void the_files_of_other_data_are_removed(void **state)
{
    struct bench *bench = *state;

    put_keys(bench, 0, 100);
    assert_int_equal(kit_checkpoint(&bench->kit), 0);
    assert_true(file_bytes(bench) > 0);
    kit_done(&bench->kit);
    bench_open(bench);
    assert_int_equal(file_bytes(bench), 0);
}

static void a_corrupt_byte_hides_entries_and_invents_none(void **state)
{
    struct bench *bench = *state;

    put_keys(bench, 0, 10);
    assert_int_equal(kit_checkpoint(&bench->kit), 0);
    put_keys(bench, 10, 20);
    for (uint64_t at = 0; at < file_bytes(bench); at++) {
        assert_true(feed_files_memory_flip(bench->files, at << 32));
        assert_int_equal(read_all(bench).first, 10);
        assert_true(feed_files_memory_flip(bench->files, at << 32));
    }
    assert_int_equal(read_all(bench).count, 20);
}

enum { MEMBERS = 600 };

static struct key member_of(int number, char name[16])
{
    int size = snprintf(name, 16, "\1%cs%d", number < MEMBERS / 2 ? 'a' : 'b', number * 7 % 1000);
    struct key key;

    assert_int_equal(
        key_make(0, KIT_SHARDS, slice_of_text("$redis.0"), slice_of(name, (size_t)size), &key), 0);
    return key;
}

// The dots skip a counter now and then.
static struct dot member_dot(int number)
{
    return (struct dot){99, (uint64_t)(1 + number + number / 50)};
}

static bool member_take(void *data, const struct store_change *change)
{
    int *count = data;
    char name[16];
    struct key key = member_of(*count, name);

    assert_true(slice_equal(change->bucket, key.bucket) && slice_equal(change->key, key.key));
    assert_int_equal(change->low, (uint16_t)key.low);
    assert_int_equal(clock_size(&change->dots), 1);
    assert_true(clock_contains(&change->dots, member_dot(*count)));
    *count += 1;
    return true;
}

// Returns by how many bytes the files have grown.
static uint64_t members_log(struct bench *bench)
{
    struct kit *kit = &bench->kit;
    uint64_t before = file_bytes(bench), position;
    int count = 0;
    const struct store_changes ask = {0, SIZE_MAX, member_take, &count};

    for (int i = 0; i < MEMBERS; i++) {
        struct delta delta = {.context = clock_in(&kit->arena), .dots = clock_in(&kit->arena)};
        char name[16];
        struct key key = member_of(i, name);

        clock_add(&delta.context, member_dot(i));
        clock_add(&delta.dots, member_dot(i));
        assert_int_equal(store_apply(kit->store, &key, &delta, &kit->arena, &position), 0);
    }
    assert_int_equal(kit_checkpoint(kit), 0);
    store_changes(kit->store, &ask);
    assert_int_equal(count, MEMBERS);
    return file_bytes(bench) - before;
}

static void members_have_short_entries(void **state)
{
    struct bench *bench = *state;

    assert_true(members_log(bench) < 10 * MEMBERS);
}

#define IN_BOTH(test)                                                                              \
    cmocka_unit_test_setup_teardown(test, in_memory, bench_free),                                  \
        cmocka_unit_test_setup_teardown(test, in_directory, bench_free)

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_BOTH(a_crash_loses_no_entry_and_repeats_none),
        IN_BOTH(reading_continues_at_the_entry_that_was_refused),
        IN_BOTH(the_oldest_entries_are_trimmed),
        IN_BOTH(members_have_short_entries),
        IN_BOTH(the_files_of_other_data_are_removed),
        cmocka_unit_test_setup_teardown(a_corrupt_byte_hides_entries_and_invents_none, in_memory,
                                        bench_free),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
