// SPDX-License-Identifier: Apache-2.0
// The server. Each connection gets a process of its own, which answers one request and exits. So
// the server keeps no state, and a run that takes too long or crashes affects no other request.
#include "sim/scenario/explore/command.h"

#include "base/err.h"
#include "base/file.h"
#include "base/option.h"
#include "sim/scenario/explore/export.h"
#include "sim/scenario/explore/routes.h"

#include <arpa/inet.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define PROGRAM "quorate-sim explore"

enum {
    WORKERS_MAX = 16,
    BODY_MAX = 64 << 10,
    READ_BYTES = 16 << 10,
    CONNECTION_SECONDS = 30,
    CPU_SECONDS = 10
};

// ---- a worker

// The signal handler can only write bytes that are ready.
static int client = -1;
static struct buffer too_slow, too_late;

static void give_up(int signal_number)
{
    const struct buffer *refusal = signal_number == SIGALRM ? &too_late : &too_slow;

    _exit(write(client, refusal->data, refusal->size) < 0);
}

static void limits_set(void)
{
    routes_refuse(
        HTTP_STATUS_PAYLOAD_TOO_LARGE,
        "the run needs more than 10 seconds of CPU time; make it smaller, or use a terminal",
        &too_slow);
    routes_refuse(HTTP_STATUS_SERVICE_UNAVAILABLE,
                  "the run took more than 30 seconds on this busy machine; try again, or use a "
                  "terminal",
                  &too_late);
    (void)signal(SIGXCPU, give_up);
    (void)setrlimit(RLIMIT_CPU, &(struct rlimit){CPU_SECONDS, CPU_SECONDS + 1});
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    alarm(CONNECTION_SECONDS);
}

static bool read_more(struct buffer *in)
{
    ssize_t size = read(client, buffer_reserve(in, READ_BYTES), READ_BYTES);

    in->size += size > 0 ? (size_t)size : 0;
    return size > 0;
}

static _Noreturn void work(void)
{
    struct buffer in = {0}, out = {0};
    struct http_scan scan;
    struct http_request request;
    size_t size;
    int err = ERR_AGAIN;

    limits_set();
    http_scan_init(&scan, BODY_MAX);
    while (err == ERR_AGAIN && read_more(&in))
        err = http_scan_more(&scan, buffer_slice(&in), &request, &size);
    (void)signal(SIGALRM, give_up); // only between the request and its response
    if (!err)
        routes_answer(&request, &out);
    else if (scan.status == HTTP_STATUS_PAYLOAD_TOO_LARGE)
        routes_refuse(scan.status, "the explorer runs scenarios of at most 64 KiB", &out);
    else if (err != ERR_AGAIN)
        routes_refuse(scan.status, scan.why, &out);
    (void)signal(SIGALRM, SIG_DFL);
    (void)file_write_all(client, buffer_slice(&out));
    // Closing a socket with unread input resets it, and the client could lose the refusal.
    (void)shutdown(client, SHUT_WR);
    while (err && read_more(&in))
        in.size = 0;
    _exit(0);
}

// ---- the server

static int fail(const char *what)
{
    (void)fprintf(stderr, PROGRAM ": %s: %s\n", what, strerror(errno));
    return err_exit(ERR_IO);
}

static int serve(int listener)
{
    unsigned workers = 0;

    (void)signal(SIGCHLD, SIG_DFL); // if it was ignored, waitpid would not count the workers
    for (;;) {
        pid_t pid;

        while (workers && waitpid(-1, NULL, workers < WORKERS_MAX ? WNOHANG : 0) > 0)
            workers--;
        client = accept(listener, NULL, NULL);
        if (client < 0 && (errno == EINTR || errno == ECONNABORTED))
            continue;
        if (client < 0)
            return fail("cannot accept a connection");
        pid = fork();
        if (pid == 0) {
            close(listener);
            work();
        }
        if (pid < 0)
            (void)fail("cannot start a process for a request");
        workers += pid > 0;
        close(client);
    }
}

static void interrupted(int signal_number)
{
    _exit(128 + signal_number);
}

static int listen_and_serve(struct in_addr host, uint16_t port)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = host};
    socklen_t size = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    char name[INET_ADDRSTRLEN];

    (void)inet_ntop(AF_INET, &host, name, sizeof name);
    if (listener < 0 || setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) ||
        bind(listener, (struct sockaddr *)&address, size) || listen(listener, SOMAXCONN) ||
        getsockname(listener, (struct sockaddr *)&address, &size)) {
        (void)fprintf(stderr, PROGRAM ": cannot listen on %s:%u: %s; try another %s\n", name, port,
                      strerror(errno), errno == EADDRNOTAVAIL ? "--bind" : "--port");
        return err_exit(ERR_IO);
    }
    // The first process of a container ignores every signal that it does not handle.
    if (getpid() == 1) {
        (void)signal(SIGINT, interrupted);
        (void)signal(SIGTERM, interrupted);
    }
    (void)fputs("Open this address in a browser. Ctrl-C stops the server.\n", stderr);
    if (printf("http://%s:%u/\n", host.s_addr == INADDR_ANY ? "127.0.0.1" : name,
               ntohs(address.sin_port)) < 0 ||
        fflush(stdout))
        return fail("cannot write to standard output");
    return serve(listener);
}

struct explore_options {
    uint32_t port;
    struct in_addr host;
    const char *folder;
};

static int read_host(const struct option_row *row, void *at, const char *text, struct buffer *why)
{
    (void)row;
    return inet_pton(AF_INET, text, at) == 1
               ? 0
               : option_refuse(why, "give an IPv4 address without a port, such as 0.0.0.0");
}

#define AT(field) OPTION_AT(struct explore_options, field)

static const struct option_row rows[] = {
    {"port", "PORT", "Port to listen on; 0 chooses a free one", option_number, AT(port), "0", 0,
     UINT16_MAX, .letter = 'p', .repeat = OPTION_LAST},
    {"bind", "ADDRESS", "Address to listen on; a container needs 0.0.0.0. There is no login",
     read_host, AT(host), "127.0.0.1", .repeat = OPTION_LAST},
    {"export", "FOLDER", "Write the lessons as static pages, instead of serving them", option_text,
     AT(folder), .repeat = OPTION_ONCE},
    {0},
};

int explore_main(int argc, char **argv)
{
    struct explore_options options = {0};
    const struct option_line line = {
        .program = PROGRAM,
        .text = "Serves an interactive page, and prints its address. The page runs the node's code "
                "in virtual time, with lessons on sharding, quorums, siblings, repair, gossip and "
                "storage. "
                "It also compares placement schemes."
                "\vExit status: 2 usage error; 8 the port could not be opened, or a file could not "
                "be written.",
        .examples = "quorate-sim explore --port 8000   # then open http://127.0.0.1:8000",
        .tables = {{.rows = rows, .into = &options}}};

    option_defaults(rows, &options);
    option_read_line(&line, argc, argv);
    if (options.folder)
        return explore_export(PROGRAM, options.folder);
    return listen_and_serve(options.host, (uint16_t)options.port);
}
