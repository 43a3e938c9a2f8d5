// SPDX-License-Identifier: Apache-2.0
// Who dies cannot clean up. So another process, which nobody has a reason to end, waits for the end
// of a pipe that only this one holds open, and cleans up in any case.
#include "client/demo/cleaner.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { TRIES = 200, TRY_MS = 10, DEPTH = 16 };

static int pipe_end = -1; // open as long as this process lives

static int entry_remove(const char *path, const struct stat *stat, int kind, struct FTW *at)
{
    (void)stat;
    (void)kind;
    (void)at;
    (void)remove(path);
    return 0;
}

// A node that is just being killed may still add to it.
static void folder_remove(const char *folder)
{
    const struct timespec pause = {.tv_nsec = TRY_MS * 1000000};

    for (int i = 0; i < TRIES && access(folder, F_OK) == 0; i++) {
        if (i > 0)
            (void)nanosleep(&pause, NULL);
        (void)nftw(folder, entry_remove, DEPTH, FTW_DEPTH | FTW_PHYS | FTW_MOUNT);
    }
}

_Noreturn static void keep_clean(int pipe, const char *folder)
{
    char byte;

    (void)setpgid(0, 0);
    (void)prctl(PR_SET_NAME, "quorate-clean");
    (void)signal(SIGHUP, SIG_IGN);
    (void)signal(SIGINT, SIG_IGN);
    (void)signal(SIGTERM, SIG_IGN);
    (void)signal(SIGQUIT, SIG_IGN);
    while (read(pipe, &byte, 1) < 0 && errno == EINTR)
        continue;
    if (folder)
        folder_remove(folder);
    _exit(0);
}

pid_t process_keep_clean(const char *folder)
{
    int ends[2];
    pid_t pid;

    if (pipe2(ends, O_CLOEXEC))
        return -1;
    pid = fork();
    if (pid == 0) {
        (void)close(ends[1]);
        keep_clean(ends[0], folder);
    }
    (void)close(ends[0]);
    pipe_end = ends[1];
    if (pid > 0)
        (void)setpgid(pid, pid);
    return pid;
}

void process_clean(pid_t keeper)
{
    (void)close(pipe_end);
    while (waitpid(keeper, NULL, 0) < 0 && errno == EINTR)
        continue;
}
