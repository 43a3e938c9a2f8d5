// SPDX-License-Identifier: Apache-2.0
//
// What a node tells a service manager: that it is ready, once it is, by the socket in
// NOTIFY_SOCKET.

#include "node/io/slow_phase.h"
#include "tests/lib/cluster.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include <cmocka.h>

// NAME as in NOTIFY_SOCKET: a path, or @ and a name that no file system has.
static int listen_at(const char *name)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    struct timeval patience = {.tv_sec = CLUSTER_WAIT_MS / 1000};
    size_t size = strlen(name);
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);

    assert_true(size < sizeof address.sun_path);
    memcpy(address.sun_path, name, size);
    if (name[0] == '@')
        address.sun_path[0] = '\0';
    assert_int_equal(bind(fd, (struct sockaddr *)&address,
                          (socklen_t)(offsetof(struct sockaddr_un, sun_path) + size)),
                     0);
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience), 0);
    assert_int_equal(setenv("NOTIFY_SOCKET", name, 1), 0);
    return fd;
}

static void check_readiness(struct cluster *cluster, const char *name)
{
    char state[256];
    uint32_t node = cluster_add(cluster);
    int fd = listen_at(name);

    cluster_node_launch(cluster, node);
    do { // a slow start reports its progress first
        memset(state, 0, sizeof state);
        assert_true(recv(fd, state, sizeof state - 1, 0) > 0);
    } while (strncmp(state, "STATUS=", strlen("STATUS=")) == 0);
    assert_string_equal(state, "READY=1");
    assert_int_equal(access(cluster->nodes[node].port_file, R_OK), 0);
    assert_true(recv(fd, state, sizeof state, MSG_DONTWAIT) < 0); // once
    close(fd);
    cluster_pass(cluster);
}

static void readiness_goes_to_a_path(void **state)
{
    struct cluster *cluster = *state;
    char name[100];

    assert_true(snprintf(name, sizeof name, "%.90s/notify", cluster->folder) < 98);
    check_readiness(cluster, name);
}

static void readiness_goes_to_an_abstract_name(void **state)
{
    char name[64];

    snprintf(name, sizeof name, "@quorate-notify-test-%d", (int)getpid());
    check_readiness(*state, name);
}

static void a_manager_that_is_gone_does_no_harm(void **state)
{
    struct cluster *cluster = *state;
    char name[FILES_PATH_SIZE + 8];
    uint32_t node = cluster_add(cluster);

    snprintf(name, sizeof name, "%s/gone", cluster->folder);
    assert_int_equal(setenv("NOTIFY_SOCKET", name, 1), 0);
    cluster_node_start(cluster, node);
    quorate_result_free(cluster_node_status(cluster, node)); // answered only after the attempt
    assert_true(cluster_node_said(cluster, node, "notify the service manager of READY=1"));
    cluster_pass(cluster);
}

static void a_slow_phase_that_writes_extends_the_timeout(void **state)
{
    struct cluster *cluster = *state;
    char name[FILES_PATH_SIZE + 8], text[256] = "";
    struct rusage before, after;
    struct slow_phase *phase;
    FILE *file;
    int fd;

    snprintf(name, sizeof name, "@quorate-phase-test-%d", (int)getpid());
    fd = listen_at(name);
    phase = slow_phase_begin("testing");
    getrusage(RUSAGE_SELF, &before);
    snprintf(name, sizeof name, "%s/file", cluster->folder);
    file = fopen(name, "w");
    assert_true(file && fprintf(file, "%*s", 2 << 20, "") > 0 && fclose(file) == 0);
    getrusage(RUSAGE_SELF, &after);
    if (after.ru_oublock > before.ru_oublock)
        assert_true(recv(fd, text, sizeof text - 1, 0) > 0);
    slow_phase_end(phase);
    close(fd);
    cluster_pass(cluster);
    if (!text[0])
        skip(); // a file system in memory counts no writes
    assert_non_null(strstr(text, "STATUS=still testing after "));
    assert_non_null(strstr(text, "\nEXTEND_TIMEOUT_USEC="));
    assert_in_range(strtoull(strrchr(text, '=') + 1, NULL, 10), 62000000, 70000000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CLUSTER_TEST(readiness_goes_to_a_path),
        CLUSTER_TEST(readiness_goes_to_an_abstract_name),
        CLUSTER_TEST(a_slow_phase_that_writes_extends_the_timeout),
        CLUSTER_TEST(a_manager_that_is_gone_does_no_harm),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
