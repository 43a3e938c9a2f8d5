// SPDX-License-Identifier: Apache-2.0
// Settings from QUORATE_NODE_* variables.
#include "node/io/config/command_line.h"
#include "tests/lib/files.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>
#include <sys/stat.h>

static int read_environment(struct settings *settings, const char *variable, struct buffer *why)
{
    const char *variables[] = {"QUORATE_ENDPOINTS=x", variable, NULL};

    why->size = 0;
    return command_line_read_environment((char *const *)(uintptr_t)variables, settings, why);
}

static void test_environment(void **state)
{
    static const char *const accepted[] = {"QUORATE_NODE_VALUE_MAX=1M",
                                           "QUORATE_NODE_JOIN=replaced",
                                           "QUORATE_NODE_JOIN=a:1, b\n[::1]:3",
                                           "QUORATE_NODE_JOIN=",
                                           "QUORATE_NODE_ZONE=a, b",
                                           "QUORATE_NODE_REPLACE=n2",
                                           "QUORATE_NODE_PORT_FILE=ports",
                                           "QUORATE_NODE_PORT=tcp://10.0.0.1:7400",
                                           "QUORATE_NODE_PORT_7400_TCP_PROTO=tcp",
                                           "QUORATE_NODE_SERVICE_HOST=10.0.0.1"};
    static const char *const refused[][2] = {
        {"QUORATE_NODE_TSL=required", "QUORATE_NODE_TSL: unknown setting tsl; did you mean tls?"},
        {"QUORATE_NODE_PORT=7400", "did you mean listen?"},
        {"QUORATE_NODE_=1", "unknown setting"},
        {"QUORATE_NODE_WEIGHT=-1", "QUORATE_NODE_WEIGHT: weight -1: "},
        {"QUORATE_NODE_JOIN=a,b:0", "join b:0: "},
        {"QUORATE_NODE_REBUILD=yes", "give --rebuild once"},
        {"QUORATE_NODE_ADMIN=file", "give --admin once"}};
    struct settings settings;
    struct buffer why = {0};

    (void)state;
    settings_init(&settings);
    for (size_t i = 0; i < sizeof accepted / sizeof *accepted; i++) {
        assert_int_equal(read_environment(&settings, accepted[i], &why), 0);
        assert_int_equal(why.size, 0);
    }
    assert_int_equal(settings.value_max, 1 << 20);
    assert_int_equal(settings.join_count, 3);
    assert_string_equal(settings.join[1].host, "b");
    assert_string_equal(settings.zone, "a, b");
    assert_string_equal(settings.replace, "n2");
    assert_string_equal(settings.port_file, "ports");
    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++) {
        assert_int_equal(read_environment(&settings, refused[i][0], &why), ERR_INVALID);
        buffer_add_u8(&why, 0);
        assert_non_null(strstr((const char *)why.data, refused[i][1]));
    }
    settings_done(&settings);
    buffer_done(&why);
}

static void test_bootstrap(void **state)
{
    static const char *const refused[][2] = {
        {"QUORATE_NODE_BOOTSTRAP=a,b,a", "give each name once"},
        {"QUORATE_NODE_BOOTSTRAP=a,b,\033", "node names"},
        {"QUORATE_NODE_BOOTSTRAP=a,b", "name at least 3 nodes"},
        {"QUORATE_NODE_BOOTSTRAP_SHARDS=100", "power of two"}};
    struct settings settings;
    struct buffer why = {0};

    (void)state;
    settings_init(&settings);
    assert_int_equal(read_environment(&settings, "QUORATE_NODE_DATA=d", &why), 0);
    assert_int_equal(read_environment(&settings, "QUORATE_NODE_BOOTSTRAP=n1, n2,long", &why), 0);
    assert_int_equal(settings_verify(&settings, &why), 0);
    assert_int_equal(settings.founder_count, 3);
    assert_string_equal(settings.founders[1], "n2");
    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++) {
        assert_true(read_environment(&settings, refused[i][0], &why) ||
                    settings_verify(&settings, &why));
        buffer_add_u8(&why, 0);
        assert_non_null(strstr((const char *)why.data, refused[i][1]));
    }
    settings_done(&settings);
    buffer_done(&why);
}

static void test_precedence(void **state)
{
    char program[] = "quorate-node", weight[] = "--weight=3",
         *arguments[] = {program, weight, NULL};
    char path[4096];
    struct settings settings;
    FILE *file;

    (void)state;
    snprintf(path, sizeof path, "%s/precedence.conf", getenv("TMPDIR") ? getenv("TMPDIR") : "/tmp");
    file = fopen(path, "w");
    assert_non_null(file);
    fputs("data = file\nzone = file\nweight = 1\njoin = file\n", file);
    fclose(file);
    setenv("QUORATE_NODE_CONFIG", path, 1);
    setenv("QUORATE_NODE_ZONE", "environment", 1);
    setenv("QUORATE_NODE_JOIN", "environment", 1);
    setenv("QUORATE_NODE_WEIGHT", "2", 1);
    settings_init(&settings);
    command_line_read(2, arguments, &settings);
    assert_string_equal(settings.data, "file");
    assert_string_equal(settings.zone, "environment");
    assert_int_equal(settings.join_count, 1);
    assert_string_equal(settings.join[0].host, "environment");
    assert_int_equal(settings.weight, 3);
    settings_done(&settings);
    unlink(path);
}

static void test_quotes_and_blanks(void **state)
{
    static const char *const variables[] = {
        "QUORATE_NODE_MEMORY=1Gi ", "QUORATE_NODE_PEER_PROOF='True'\r",
        "QUORATE_NODE_LOG_LEVEL=WARNING", "QUORATE_NODE_NAME=n1\r"};
    char folder[4096], variable[4200];
    const char *path = variable + strlen("QUORATE_NODE_DATA=");
    struct settings settings;
    struct buffer why = {0};

    (void)state;
    settings_init(&settings);
    for (size_t i = 0; i < sizeof variables / sizeof *variables; i++)
        assert_int_equal(read_environment(&settings, variables[i], &why), 0);
    assert_int_equal(settings.memory, 1 << 30);
    assert_true(settings.peer_proof);
    assert_int_equal(settings.log_level, LOG_WARNING);
    assert_string_equal(settings.name, "n1");
    assert_int_equal(read_environment(&settings, "QUORATE_NODE_ZONE='a'", &why), ERR_INVALID);
    assert_non_null(memmem(why.data, why.size, "plan label NODE --zone a", 24));
    assert_int_equal(read_environment(&settings, "QUORATE_NODE_NAME=n2 ", &why), ERR_INVALID);

    files_make_folder(folder);
    snprintf(variable, sizeof variable, "QUORATE_NODE_DATA=%s\r", folder);
    assert_int_equal(read_environment(&settings, variable, &why), 0);
    assert_string_equal(settings.data, folder);
    assert_int_equal(mkdir(path, 0700), 0);
    assert_int_equal(read_environment(&settings, variable, &why), ERR_INVALID);
    assert_false(rmdir(path) || rmdir(folder));
    settings_done(&settings);
    buffer_done(&why);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_environment),
        cmocka_unit_test(test_quotes_and_blanks),
        cmocka_unit_test(test_bootstrap),
        cmocka_unit_test(test_precedence),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
