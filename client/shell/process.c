// SPDX-License-Identifier: Apache-2.0
#include "client/shell/process.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

enum { EXIT_NO_PROGRAM = 127 };

static void file_take(const char *name, int flags, int as)
{
    int file = open(name, flags | O_CLOEXEC, 0600);

    if (file < 0 || dup2(file, as) < 0)
        _exit(EXIT_NO_PROGRAM);
}

_Noreturn static void run(const struct process_start *start, pid_t parent)
{
    sigset_t none;

    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent) // it died before the line above
        _exit(EXIT_NO_PROGRAM);
    (void)sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
    (void)signal(SIGPIPE, SIG_DFL);
    if (start->group)
        (void)setpgid(0, start->group);
    if (start->inherited)
        (void)fcntl(start->inherited, F_SETFD, 0);
    if (!start->input)
        file_take("/dev/null", O_RDONLY, STDIN_FILENO);
    if (start->output) {
        file_take(start->output, O_WRONLY | O_CREAT | O_APPEND, STDOUT_FILENO);
        (void)dup2(STDOUT_FILENO, STDERR_FILENO);
    }
    (void)execvp(start->program, (char *const *)(uintptr_t)start->arguments);
    (void)fprintf(stderr, "quorate: cannot run %s: %s\n", start->program, strerror(errno));
    _exit(EXIT_NO_PROGRAM);
}

pid_t process_start(const struct process_start *start)
{
    pid_t parent = getpid();
    pid_t pid = fork();

    if (pid == 0)
        run(start, parent);
    return pid;
}

bool process_ended(pid_t pid, int *code)
{
    int status;

    if (waitpid(pid, &status, WNOHANG) != pid)
        return false;
    *code = WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
    return true;
}
