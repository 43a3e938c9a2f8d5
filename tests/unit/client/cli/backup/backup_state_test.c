// SPDX-License-Identifier: Apache-2.0
// The files of a backup: each restore point equals a model of its events, also after a prune, and
// no corrupt or missing file goes unnoticed.
#include "base/rng.h"
#include "client/cli/backup/backup_state.h"
#include "client/cli/backup/cli_backup.h"
#include "node/data/feed/feed.h"
#include "tests/lib/files.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

enum { KEYS = 200, POINTS = 8, SEED = 77, SECOND = 1000 };

static char directory[FILES_PATH_SIZE];
static struct backup_set set;
static uint32_t model[POINTS + 1][KEYS]; // the values at each point; 0: none

static uint32_t hash_of(uint32_t number)
{
    uint8_t tree_key[TREE_KEY_SIZE];
    struct key key;

    assert_int_equal(key_make(SEED, 1, slice_of_text("b"), slice_of(&number, 4), &key), 0);
    key_tree(&key, tree_key);
    return feed_hash(tree_key);
}

static void event_add(struct rng *rng, uint32_t *values, struct buffer *lines)
{
    uint32_t key = (uint32_t)rng_below(rng, KEYS), value = (uint32_t)rng_below(rng, 1000) + 1;
    uint64_t kind = rng_below(rng, 40), records = 0;
    struct quorate_value stored = {.value = quorate_bytes(&value, 4), .expires_ms = kind == 1};
    struct quorate_event event = {
        .kind = kind == 0   ? QUORATE_EVENT_RESET
                : kind > 30 ? QUORATE_EVENT_DELETE
                            : QUORATE_EVENT_PUT,
        .item = {.key = {quorate_text("b"), quorate_bytes(&key, 4)}, .values = &stored},
        .first = hash_of(key) / 4096 * 4096,
        .last = hash_of(key)};

    event.item.value_count = event.kind == QUORATE_EVENT_PUT;
    values[key] = event.kind == QUORATE_EVENT_PUT && !stored.expires_ms ? value : 0;
    for (uint32_t i = 0; event.kind == QUORATE_EVENT_RESET && i < KEYS; i++)
        values[i] = hash_of(i) >= event.first && hash_of(i) <= event.last ? 0 : values[i];
    assert_int_equal(backup_lines_write(NULL, &event, lines, &records), 0);
}

static void set_list(void)
{
    backup_set_close(&set);
    assert_int_equal(backup_set_open(&set, directory, "backup"), 0);
}

// Point N is at N seconds.
static int set_up(void **state)
{
    struct rng rng;

    (void)state;
    rng_init(&rng, SEED);
    files_make_folder(directory);
    assert_int_equal(backup_set_open(&set, directory, "backup"), 0);
    for (uint64_t n = 1; n <= POINTS; n++) {
        struct backup_label label = {.number = n,
                                     .id = n,
                                     .parent = n - 1,
                                     .seed = SEED,
                                     .from_ms = n * SECOND - 1,
                                     .until_ms = n * SECOND};
        struct backup_writer writer;
        struct buffer lines = {0};

        memcpy(model[n], model[n - 1], sizeof model[n]);
        for (int i = 0; i < (n < POINTS ? 300 : 3); i++)
            event_add(&rng, model[n], &lines);
        backup_writer_start(&writer, (const char *)set.temporary.data);
        backup_writer_add(&writer, buffer_slice(&lines));
        assert_int_equal(
            backup_writer_finish(&writer, &label,
                                 backup_set_path(&set, (struct backup_name){n, n == 1})),
            0);
        buffer_done(&lines);
    }
    set_list();
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    backup_set_close(&set);
    files_remove_folder(directory);
    return 0;
}

// Returns the exit code of a restore at this time. If it is 0, the keys must be those of `point`.
static int restore_at(uint64_t time_ms, uint64_t point)
{
    struct backup_state state = {.seed = SEED + 1, .expired_ms = 1, .sorter.chunk_size = 8000};
    struct backup_label label = {0};
    uint32_t values[KEYS] = {0};
    struct slice line;
    size_t index;
    int code = backup_set_find(&set, time_ms, &index, &label);

    if (!code)
        code = index == SIZE_MAX ? 1 : backup_state_read(&state, &set, index);
    while (!code && backup_state_take(&state, &line)) {
        uint32_t key;

        assert_true(backup_line_read(line, &state.line));
        memcpy(&key, record_key(&state.line.record).key.data, 4);
        assert_int_equal(values[key], 0);
        memcpy(&values[key], record_value(&state.line.record, 0).data, 4);
    }
    if (!code)
        assert_memory_equal(values, model[point], sizeof values);
    backup_state_done(&state);
    backup_label_done(&label);
    return code;
}

static void each_point_has_the_state_of_its_time(void **state)
{
    (void)state;
    assert_int_equal(restore_at(SECOND - 1, 0), 1);
    for (uint64_t n = 1; n <= POINTS; n++) {
        assert_int_equal(restore_at(n * SECOND, n), 0);
        assert_int_equal(restore_at(n * SECOND + SECOND - 1, n), 0);
    }
}

static void prune_keeps_the_later_points(void **state)
{
    struct cli cli = {.arguments = (char *[]){directory}};
    struct buffer why = {0};

    (void)state;
    assert_int_equal(option_set(backup_prune_table.rows, backup_prune_table.into,
                                "1970-01-01T01:00:05.5+01:00", &why),
                     0);
    assert_int_equal(command_backup_prune(&cli), 0);
    assert_int_equal(command_backup_verify(&cli), 0);
    set_list();
    assert_int_equal(set.count, POINTS - 4);
    assert_int_equal(restore_at(4 * SECOND, 0), 1);
    for (uint64_t n = 5; n <= POINTS; n++)
        assert_int_equal(restore_at(n * SECOND, n), 0);
    buffer_done(&cli.output.buffer);
}

static void a_missing_file_spoils_only_the_points_that_need_it(void **state)
{
    (void)state;
    assert_int_equal(unlink(backup_set_path(&set, set.names[3])), 0);
    set_list();
    assert_int_equal(restore_at(UINT64_MAX, 0), 8);
    assert_int_equal(restore_at(4 * SECOND, 0), 8);
    assert_int_equal(restore_at(3 * SECOND, 3), 0);
    assert_int_equal(restore_at(2 * SECOND + 1, 2), 0);
}

static int line_ignore(void *data, struct slice line)
{
    (void)data, (void)line;
    return 0;
}

static void every_flipped_byte_and_every_truncation_is_detected(void **state)
{
    char path[FILES_PATH_SIZE];
    uint64_t size;

    (void)state;
    (void)snprintf(path, sizeof path, "%s", backup_set_path(&set, set.names[POINTS - 1]));
    size = files_size(path);
    assert_int_equal(chmod(path, S_IRUSR | S_IWUSR), 0);
    for (uint64_t at = 0; at < size; at++) {
        assert_true(files_flip(path, at));
        assert_int_equal(
            at % 64 ? backup_file_read(path, line_ignore, NULL) : restore_at(UINT64_MAX, 0), 8);
        assert_true(files_flip(path, at));
    }
    assert_int_equal(restore_at(UINT64_MAX, POINTS), 0);
    while (size-- > 0) {
        assert_true(files_cut(path, size));
        assert_int_equal(restore_at(UINT64_MAX, 0), 8);
    }
}

static void ambiguous_times_are_refused(void **state)
{
    static const char *const texts[] = {"10",
                                        "2027-01-05",
                                        "2027-01-05T10:00:00",
                                        "2027-02-30T10:00:00Z",
                                        "2027-01-05T10:00:00Z x",
                                        "yesterday",
                                        ""};
    struct buffer why = {0};

    (void)state;
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        assert_int_equal(
            option_set(backup_prune_table.rows, backup_prune_table.into, texts[i], &why),
            ERR_INVALID);
    buffer_done(&why);
}

#define WITH_FILES(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_FILES(each_point_has_the_state_of_its_time),
        WITH_FILES(prune_keeps_the_later_points),
        WITH_FILES(a_missing_file_spoils_only_the_points_that_need_it),
        WITH_FILES(every_flipped_byte_and_every_truncation_is_detected),
        cmocka_unit_test(ambiguous_times_are_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
