// SPDX-License-Identifier: Apache-2.0
// Processes that end when the shell does, however it ends.
#ifndef CLIENT_SHELL_PROCESS_H
#define CLIENT_SHELL_PROCESS_H

#include <stdbool.h>
#include <sys/types.h>

struct process_start {
    const char *program;          // a path, or what PATH has
    const char *const *arguments; // NULL behind the last
    const char *output;           // a file that gets what it says; NULL: as ours
    bool input;                   // reads what we read; else nothing
    pid_t group;                  // 0: as ours
    int inherited;                // a descriptor that stays open; 0: none
};

// Returns its id, or -1: errno tells why.
pid_t process_start(const struct process_start *start);

// True when it has ended: then `code` is its exit code, or 128 and the signal that ended it.
bool process_ended(pid_t pid, int *code);

#endif
