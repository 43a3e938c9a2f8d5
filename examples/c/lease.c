// SPDX-License-Identifier: Apache-2.0
// Runs a command while holding a lock, and kills it if the lease is lost. The command receives the
// fencing token in $LEASE. The resource that it changes must reject a token lower than one it has
// seen, because a paused process can resume after another has taken the lock.
//
//      cc lease.c -lquorate -o lease
//      ./lease 127.0.0.1:7400,127.0.0.1:7410 backup 10 sh -c 'upload --fence "$LEASE"'
#define _GNU_SOURCE 1
#include <quorate.h>
#include <quorate_lock.h>

#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

static int run_while_held(const struct quorate_lease *lease, char **command)
{
    char fence[24];
    int status = 0;
    pid_t child;

    snprintf(fence, sizeof fence, "%" PRIu64, quorate_lease_fence(lease));
    child = fork();
    if (child < 0)
        return 1;
    if (child == 0) {
        signal(SIGPIPE, SIG_DFL);
        setenv("LEASE", fence, 1);
        execvp(command[0], command);
        _exit(127);
    }
    while (waitpid(child, &status, WNOHANG) == 0) {
        if (!quorate_lease_held(lease))
            kill(child, SIGKILL);
        poll(NULL, 0, 20);
    }
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

int main(int argc, char **argv)
{
    struct quorate_lock_options options = {.wait_ms = QUORATE_WAIT_FOREVER};
    struct quorate_client *client;
    struct quorate_result *result;
    struct quorate_lease *lease;
    int status = 1;

    options.ttl_ms = argc > 4 ? strtoul(argv[3], NULL, 10) * 1000 : 0;
    if (!options.ttl_ms || quorate_open(argv[1], NULL, &client)) {
        fprintf(stderr, "usage: lease HOST:PORT,... NAME SECONDS COMMAND...\n");
        return 2;
    }
    signal(SIGPIPE, SIG_IGN);
    options.renewer = client; // this program makes no other requests while it holds the lock
    if (quorate_lock(client, quorate_key("leases", argv[2]), &options, &lease, &result) == 0) {
        status = run_while_held(lease, argv + 4);
        quorate_lease_release(lease, NULL);
        quorate_lease_free(lease);
    } else {
        fprintf(stderr, "lease: %s\n", result->message);
    }
    quorate_result_free(result);
    quorate_close(client);
    return status;
}
