// SPDX-License-Identifier: Apache-2.0
// --processes: the number, and the settings that each process derives from the node's.
#include "node/io/config/machine_memory.h"
#include "node/io/config/memory_shares.h"
#include "node/io/config/processes.h"
#include "tests/lib/files.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

enum { PROCESSORS = 6 };

struct fixture {
    char folder[FILES_PATH_SIZE];
    struct settings settings;
    struct buffer why;
};

static int setup(void **state)
{
    static struct fixture fixture;

    fixture = (struct fixture){0};
    files_make_folder(fixture.folder);
    *state = &fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    settings_done(&fixture->settings);
    buffer_done(&fixture->why);
    files_remove_folder(fixture->folder);
    return 0;
}

// Reads pairs of name and value as a start of the node does. Returns the count; 0: refused.
static uint32_t resolve(struct fixture *fixture, const char *const *words)
{
    struct settings *settings = &fixture->settings;
    int err;

    settings_done(settings);
    settings_init(settings);
    fixture->why.size = 0;
    err = option_set(settings_find("data"), settings, fixture->folder, &fixture->why);
    for (; !err && *words; words += 2)
        err = option_set(settings_find(words[0]), settings, words[1], &fixture->why);
    if (!err)
        err = processes_resolve(settings, PROCESSORS, &fixture->why);
    buffer_add_u8(&fixture->why, 0);
    return err ? 0 : settings->processes.count;
}

#define RESOLVE(...) resolve(fixture, (const char *const[]){__VA_ARGS__, NULL})
#define REFUSED(words, ...)                                                                        \
    assert_true(!RESOLVE(__VA_ARGS__) && strstr((const char *)fixture->why.data, words))

static void file_write(const struct fixture *fixture, const char *name, const char *text)
{
    char path[2 * FILES_PATH_SIZE];

    snprintf(path, sizeof path, "%s/%s", fixture->folder, name);
    assert_true(files_write(path, slice_of_text(text)));
}

static void test_the_directory_keeps_the_number(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(RESOLVE("name", "n1"), 1);
    processes_save(&fixture->settings);
    assert_int_equal(RESOLVE("processes", "auto"), PROCESSORS);
    assert_int_equal(RESOLVE("processes", "auto", "memory", "64M"), 2);
    assert_int_equal(RESOLVE("processes", "auto", "memory", "16M"), 1);
    assert_int_equal(RESOLVE("processes", "3"), 3);
    processes_save(&fixture->settings);
    assert_int_equal(RESOLVE("processes", "auto"), 3);
    assert_int_equal(RESOLVE("name", "n1"), 3);
    assert_int_equal(RESOLVE("processes", "1"), 1);
    processes_save(&fixture->settings);
    assert_int_equal(RESOLVE("name", "n1"), 1);
    file_write(fixture, "processes", "many\n");
    REFUSED("is corrupt: give --processes", "name", "n1");
    assert_int_equal(RESOLVE("processes", "2"), 2);
}

static void test_refusals(void **state)
{
    struct fixture *fixture = *state;

    REFUSED("from 1 to 64, or auto", "processes", "0");
    REFUSED("from 1 to 64, or auto", "processes", "65");
    REFUSED("would be 65540", "processes", "3", "listen", "127.0.0.1:65520");
    REFUSED("for each of 9 processes", "processes", "9", "memory", "64M");
    REFUSED("too long to add .2", "processes", "2", "name",
            "a-name-of-sixty-two-bytes-which-is-fine-for-a-single-process-x");
}

static void test_settings_of_one_process(void **state)
{
    struct fixture *fixture = *state;
    struct settings *settings = &fixture->settings;

    assert_true(RESOLVE("processes", "4", "name", "n1", "memory", "1G", "peer", "127.0.0.1:0",
                        "redis", "127.0.0.1:6379", "http", "127.0.0.1:7402", "advertise",
                        "127.0.0.1:8400"));
    settings_share_memory(settings, UINT64_MAX);
    processes_derive(settings, 3);
    assert_string_equal(settings->name, "n1.3");
    assert_string_equal(settings->data + strlen(fixture->folder), "/3");
    assert_int_equal(settings->memory, 256 << 20);
    assert_int_equal(settings->listen.port, 7420);
    assert_int_equal(settings->gossip.port, 7421);
    assert_int_equal(settings->advertise.port, 8420);
    assert_int_equal(settings->peer.port, 0);
    assert_int_equal(settings->http.port, 7402);
    assert_int_equal(settings->redis.port, 6379);

    assert_true(RESOLVE("processes", "2", "redis", "127.0.0.1:6379", "redis-cluster", "yes",
                        "process-port-step", "100"));
    processes_derive(settings, 2);
    assert_int_equal(settings->redis.port, 6479);
}

static void test_processor_quota(void **state)
{
    struct fixture *fixture = *state;

    file_write(fixture, "cpu.max", "max 100000\n");
    assert_int_equal(group_processors(fixture->folder, "/"), UINT64_MAX);
    file_write(fixture, "cpu.max", "250000 100000\n");
    assert_int_equal(group_processors(fixture->folder, "/"), 3);
    file_write(fixture, "cpu.cfs_period_us", "50000\n");
    file_write(fixture, "cpu.cfs_quota_us", "-1\n");
    assert_int_equal(group_processors(fixture->folder, "/"), 3);
    file_write(fixture, "cpu.cfs_quota_us", "75000\n");
    assert_int_equal(group_processors(fixture->folder, "/docker/1"), 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_the_directory_keeps_the_number, setup, teardown),
        cmocka_unit_test_setup_teardown(test_refusals, setup, teardown),
        cmocka_unit_test_setup_teardown(test_settings_of_one_process, setup, teardown),
        cmocka_unit_test_setup_teardown(test_processor_quota, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
