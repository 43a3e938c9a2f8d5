// SPDX-License-Identifier: Apache-2.0
// A table of options: defaults, values into fields of every size, limits, what a command line
// leaves.
#include "base/option.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum order { UP, DOWN };

struct wanted {
    bool check, color;
    enum order order;
    uint32_t keys;
    uint64_t bytes, wait_ms, pause_ms, seed;
    double share;
    const char *file;
};

enum { GET = 1, PUT = 2 };

static const char *const orders[] = {"up", "down", NULL};

#define AT(field) OPTION_AT(struct wanted, field)

static const struct option_row rows[] = {
    {.text = "What is done:"},
    {"check", NULL, "Look", option_on, AT(check), .letter = 'c', .mark = 4},
    {"no-color", NULL, "Plain", option_off, AT(color)},
    {"order", "HOW", "Of keys", option_word, AT(order), "down", .words = orders,
     .repeat = OPTION_LAST},
    {"keys", "COUNT", "Keys", option_number, AT(keys), "7", 1, 1000, .alias = "count", .mark = 1,
     .repeat = OPTION_LAST},
    {"bytes", "SIZE", "Bytes", option_size, AT(bytes), "2K", 1, 1 << 20, .rare = true,
     .repeat = OPTION_LAST},
    {"wait", "TIME", "Wait", option_ms, AT(wait_ms), "2s", 10, 60000, .repeat = OPTION_LAST},
    {"waiting", "TIME", "Wait more", option_ms, AT(pause_ms), NULL, 1, 60000,
     .repeat = OPTION_LAST},
    {"pause", "TIME", "Pause", option_seconds, AT(pause_ms), "0.5", 1, 60000,
     .repeat = OPTION_LAST},
    {"seed", "NUMBER", "Seed", option_number, AT(seed), NULL, 0, 0x1p64, .repeat = OPTION_LAST},
    {"share", "SHARE", "Share", option_decimal, AT(share), "0.25", 0, 1, .repeat = OPTION_LAST},
    {"file", "FILE", "Only of get", option_text, AT(file), .commands = GET, .repeat = OPTION_LAST},
    {"file", "yes|no", "Only of put", option_word, AT(color), .words = orders, .commands = PUT,
     .repeat = OPTION_LAST},
    {0},
};

static const struct option_row *find(const char *name)
{
    const struct option_row *row = rows;

    while (!row->name || strcmp(row->name, name) != 0)
        row++;
    return row;
}

static void defaults_go_into_fields_of_every_size(void **state)
{
    struct wanted wanted = {.color = true};

    (void)state;
    option_defaults(rows, &wanted);
    assert_int_equal(wanted.order, DOWN);
    assert_int_equal(wanted.keys, 7);
    assert_int_equal(wanted.bytes, 2048);
    assert_int_equal(wanted.wait_ms, 2000);
    assert_int_equal(wanted.pause_ms, 500);
    assert_true(wanted.share > 0.24 && wanted.share < 0.26);
    assert_true(wanted.color && !wanted.check && !wanted.file);
}

static void refusals_say_what_is_accepted(void **state)
{
    static const struct {
        const char *name, *text, *says;
    } cases[] = {
        {"keys", "0", "keys 0: give a whole number from 1 to 1000"},
        {"keys", "1001", "keys 1001: give a whole number from 1 to 1000"},
        {"keys", "", "keys: give a whole number from 1 to 1000"},
        {"seed", "-1", "seed -1: give a whole number from 0 to 18446744073709551615"},
        {"order", "left", "order left: give up or down"},
        {"bytes", "2M", "bytes 2M: give a size like 64M, from 1 to 1M"},
        {"wait", "9", "wait 9: give a time like 500ms or 10s, from 10ms to 1m"},
        {"pause", "61s", "pause 61s: give seconds or a time like 500ms, from 1ms to 1m"},
        {"share", "nan", "share nan: give a number from 0 to 1"},
    };
    struct wanted wanted = {0};
    struct buffer why = {0};

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        why.size = 0;
        assert_int_equal(option_set(find(cases[i].name), &wanted, cases[i].text, &why),
                         ERR_INVALID);
        buffer_add_u8(&why, 0);
        assert_string_equal((const char *)why.data, cases[i].says);
    }
    assert_int_equal(option_set(find("seed"), &wanted, "18446744073709551615", &why), 0);
    assert_true(wanted.seed == UINT64_MAX);
    assert_int_equal(option_set(find("pause"), &wanted, "60", &why), 0);
    assert_int_equal(wanted.pause_ms, 60000);
    assert_int_equal(option_set(find("pause"), &wanted, "61", &why), 0); // not so many seconds
    assert_int_equal(wanted.pause_ms, 61);
    buffer_done(&why);
}

static void a_command_line_leaves_what_is_no_option(void **state)
{
    char words[][20] = {"program", "one", "-c", "--count=12", "two", "--file", "a b", "--", "-c"};
    char *argv[10] = {0};
    struct wanted wanted = {0};
    struct buffer noted = {0};
    unsigned marks = 0;
    const struct option_line line = {
        .program = "program get",
        .arguments = "WORD...",
        .tables = {{rows, &wanted, .commands = GET, .marks = &marks, .noted = &noted}}};

    (void)state;
    for (size_t i = 0; i < 9; i++)
        argv[i] = words[i];
    assert_int_equal(option_read_line(&line, 9, argv), 3);
    assert_string_equal(argv[1], "one");
    assert_string_equal(argv[2], "two");
    assert_string_equal(argv[3], "-c");
    assert_true(wanted.check);
    assert_int_equal(wanted.keys, 12);
    assert_string_equal(wanted.file, "a b");
    assert_int_equal(marks, 5);
    buffer_add_u8(&noted, 0);
    assert_string_equal((const char *)noted.data, " --check --keys 12 --file 'a b'");
    buffer_done(&noted);
}

static void unique_beginnings_stand_for_options(void **state)
{
    char words[][20] = {"program", "--wait=20", "--pau", "3", "--coun", "9"};
    char *argv[7] = {0};
    struct wanted wanted = {0};
    const struct option_line line = {.program = "program",
                                     .tables = {{.rows = rows, .into = &wanted}}};

    (void)state;
    for (size_t i = 0; i < 6; i++)
        argv[i] = words[i];
    assert_int_equal(option_read_line(&line, 6, argv), 0);
    assert_int_equal(wanted.wait_ms, 20);
    assert_int_equal(wanted.pause_ms, 3000);
    assert_int_equal(wanted.keys, 9);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(defaults_go_into_fields_of_every_size),
        cmocka_unit_test(refusals_say_what_is_accepted),
        cmocka_unit_test(a_command_line_leaves_what_is_no_option),
        cmocka_unit_test(unique_beginnings_stand_for_options),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
