// SPDX-License-Identifier: Apache-2.0
// The kernel discards a signal for process 1 of a container unless that process has a handler.
// These functions let such a program end on Ctrl-C and SIGTERM like any other.
#ifndef BASE_SIGNALS_H
#define BASE_SIGNALS_H

#include <signal.h>
#include <unistd.h>

// Exits with the status that a shell reports for this signal.
static inline void signal_exit(int number)
{
    _exit(128 + number);
}

// Restores the default of a signal that ends a process. It is safe in a signal handler.
static inline void signal_restore(int number)
{
    (void)signal(number, getpid() == 1 ? signal_exit : SIG_DFL);
}

// For the start of main. Any other process keeps the dispositions that it has inherited.
static inline void signals_init(void)
{
    if (getpid() != 1)
        return;
    signal_restore(SIGINT);
    signal_restore(SIGTERM);
    signal_restore(SIGHUP);
}

#endif
