// SPDX-License-Identifier: Apache-2.0
// The files of a backup: each restore point equals a model of its events, also after a prune, and
// no corrupt or missing file goes unnoticed.
#include "base/rng.h"
#include "client/cli/backup/backup_chain.h"
#include "client/cli/backup/backup_state.h"
#include "client/cli/backup/backup_survey.h"
#include "client/cli/backup/cli_backup.h"
#include "node/data/feed/feed.h"
#include "tests/lib/files.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

enum { KEYS = 200, POINTS = 8, SEED = 77, SECOND = 1000, DAY = 86400000 };

static char directory[FILES_PATH_SIZE];
static struct backup_set set;
static struct keyring keys;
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
    assert_int_equal(backup_set_open(&set, directory, "backup", &keys), 0);
}

// Point N is at N intervals after the start of 1970.
static int points_write(uint64_t interval_ms)
{
    struct rng rng;

    rng_init(&rng, SEED);
    files_make_folder(directory);
    assert_int_equal(backup_set_open(&set, directory, "backup", &keys), 0);
    for (uint64_t n = 1; n <= POINTS; n++) {
        struct backup_label label = {.number = n,
                                     .id = n,
                                     .parent = n - 1,
                                     .seed = SEED,
                                     .is_atomic = n % 3 == 0,
                                     .from_ms = n * interval_ms - 1,
                                     .until_ms = n * interval_ms};
        struct backup_writer writer;
        struct buffer lines = {0};

        memcpy(model[n], model[n - 1], sizeof model[n]);
        for (int i = 0; i < (n < POINTS ? 300 : 3); i++)
            event_add(&rng, model[n], &lines);
        backup_writer_start(&writer, &set.store, &keys);
        backup_writer_add(&writer, buffer_slice(&lines));
        assert_int_equal(backup_set_add(&set, &writer, &label), 0);
        backup_label_done(&label);
        buffer_done(&lines);
    }
    set_list();
    return 0;
}

static int set_up(void **state)
{
    (void)state;
    return points_write(SECOND);
}

static int set_up_encrypted(void **state)
{
    assert_int_equal(keyring_add(&keys, slice_of_text("the original key")), 0);
    return set_up(state);
}

static const char *path_of(size_t index)
{
    return arena_text(&set.arena, "%s/%s", directory,
                      backup_set_name(&set, &set.files[index]).text);
}

static int tear_down(void **state)
{
    (void)state;
    backup_set_close(&set);
    keyring_done(&keys);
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
    int code = backup_set_find(&set, time_ms, false, &index, &label);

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
    assert_int_equal(unlink(path_of(3)), 0);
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
    const char *path = path_of(POINTS - 1);
    struct backup_label label = {0};
    uint64_t size;

    (void)state;
    size = files_size(path);
    assert_int_equal(chmod(path, S_IRUSR | S_IWUSR), 0);
    for (uint64_t at = 0; at < size; at++) {
        assert_true(files_flip(path, at));
        assert_int_equal(backup_set_read(&set, POINTS - 1, &label, line_ignore, NULL), ERR_DAMAGED);
        if (at % 64 == 0)
            assert_int_equal(restore_at(UINT64_MAX, 0), 8);
        assert_true(files_flip(path, at));
    }
    assert_int_equal(restore_at(UINT64_MAX, POINTS), 0);
    while (size-- > 0) {
        assert_true(files_cut(path, size));
        assert_int_equal(backup_set_list(&set), 0);
        assert_int_equal(restore_at(UINT64_MAX, 0), 8);
    }
    backup_label_done(&label);
}

static void only_a_key_ring_with_the_right_key_decrypts(void **state)
{
    (void)state;
    keyring_done(&keys);
    assert_int_equal(keyring_add(&keys, slice_of_text("a different  key")), 0);
    assert_int_equal(restore_at(UINT64_MAX, 0), 7);
    assert_int_equal(keyring_add(&keys, slice_of_text("the original key")), 0);
    assert_int_equal(restore_at(UINT64_MAX, POINTS), 0);
}

static void an_atomic_point_can_be_chosen(void **state)
{
    struct backup_label label = {0};
    size_t index;

    (void)state;
    for (uint64_t n = 1; n <= POINTS; n++) {
        assert_int_equal(backup_set_find(&set, n * SECOND, true, &index, &label), 0);
        assert_int_equal(index == SIZE_MAX ? 0 : label.number, n / 3 * 3);
    }
    backup_label_done(&label);
}

static void prune_option_set(const char *name, const char *value)
{
    const struct option_row *row = backup_prune_table.rows;
    struct buffer why = {0};

    while (strcmp(row->name, name) != 0)
        row++;
    assert_int_equal(option_set(row, backup_prune_table.into, value, &why), 0);
    buffer_done(&why);
}

// 1 January 1970 was a Thursday.
static void prune_keeps_the_last_point_of_each_period(void **state)
{
    static const struct {
        const char *option, *count;
        uint64_t interval_ms;
        const char *kept;
    } cases[] = {{"keep-daily", "3", DAY / 2, "578"},
                 {"keep-weekly", "9", DAY, "38"},
                 {"keep-monthly", "3", 10 * DAY, "358"}};
    struct cli cli = {.arguments = (char *[]){directory}};

    prune_option_set("before", "0s");
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        (void)points_write(cases[i].interval_ms);
        prune_option_set(cases[i].option, cases[i].count);
        assert_int_equal(command_backup_prune(&cli), 0);
        prune_option_set(cases[i].option, "0");
        set_list();
        assert_int_equal(set.count, strlen(cases[i].kept));
        for (size_t at = 0; at < set.count; at++) {
            uint64_t point = (uint64_t)(cases[i].kept[at] - '0');

            assert_int_equal(restore_at(point * cases[i].interval_ms, point), 0);
        }
        (void)tear_down(state);
    }
    buffer_done(&cli.output.buffer);
}

static void a_prune_after_the_listing_is_no_fault(void **state)
{
    struct cli cli = {.arguments = (char *[]){directory}};

    (void)state;
    prune_option_set("before", "0s");
    assert_int_equal(command_backup_prune(&cli), 0);
    assert_int_equal(backup_survey(&set, SURVEY_LINES), 0);
    assert_true(set.count == 1 && set.files[0].is_point);
    buffer_done(&cli.output.buffer);
}

// The costs must survive a restart, so the chain is opened for each point.
static void a_chain_is_long_when_its_changes_outgrow_its_base(void **state)
{
    struct backup_chain chain;

    (void)state;
    files_make_folder(directory);
    for (uint64_t n = 0; n <= 4; n++) {
        assert_int_equal(backup_chain_open(&chain, directory, &keys), 0);
        assert_int_equal(backup_chain_is_long(&chain), n == 4);
        backup_writer_start(&chain.writer, &chain.set.store, &keys);
        chain.label.records = n ? 2000000 : 5000000;
        assert_int_equal(backup_chain_append(&chain, 1, 1), 0);
        backup_chain_close(&chain);
    }
    files_remove_folder(directory);
}

static void nul_bytes_are_not_escaped(void **state)
{
    static const uint8_t zeros[3000];
    struct quorate_value value = {.value = quorate_bytes(zeros, sizeof zeros)};
    struct quorate_event event = {.kind = QUORATE_EVENT_PUT,
                                  .item = {.key = {quorate_text("b"), quorate_text("k")},
                                           .values = &value,
                                           .value_count = 1}};
    struct buffer line = {0};
    uint64_t records = 0;

    (void)state;
    assert_int_equal(backup_lines_write(NULL, &event, &line, &records), 0);
    assert_in_range(line.size, 4000, 4100);
    buffer_done(&line);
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
#define ENCRYPTED(test)  cmocka_unit_test_setup_teardown(test, set_up_encrypted, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_FILES(each_point_has_the_state_of_its_time),
        WITH_FILES(prune_keeps_the_later_points),
        WITH_FILES(a_missing_file_spoils_only_the_points_that_need_it),
        WITH_FILES(every_flipped_byte_and_every_truncation_is_detected),
        WITH_FILES(an_atomic_point_can_be_chosen),
        WITH_FILES(a_prune_after_the_listing_is_no_fault),
        ENCRYPTED(every_flipped_byte_and_every_truncation_is_detected),
        ENCRYPTED(only_a_key_ring_with_the_right_key_decrypts),
        cmocka_unit_test(prune_keeps_the_last_point_of_each_period),
        cmocka_unit_test(a_chain_is_long_when_its_changes_outgrow_its_base),
        cmocka_unit_test(nul_bytes_are_not_escaped),
        cmocka_unit_test(ambiguous_times_are_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
