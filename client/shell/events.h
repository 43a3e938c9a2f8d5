// SPDX-License-Identifier: Apache-2.0
// The shell's event loop. Every wait for input or for a command runs it, so that the demo's network
// keeps working meanwhile.
#ifndef CLIENT_SHELL_EVENTS_H
#define CLIENT_SHELL_EVENTS_H

#include <signal.h>
#include <stdbool.h>
#include <uv.h>

struct events {
    uv_loop_t loop;
    uv_async_t wakeup; // after a signal
    uv_timer_t timer;
    uv_poll_t input;
    bool input_always; // a file, which has no need to be waited for
    bool readable;
    volatile sig_atomic_t interrupted; // Ctrl-C; whoever minds sets it back
    volatile sig_atomic_t continued;   // after Ctrl-Z; the same
    volatile sig_atomic_t ending;      // the signal that asks the shell to end; 0: none
    // Set while a call blocks outside the loop. Ctrl-C then prints this to standard error, and
    // exits at once. The other signals that end the shell exit silently.
    const char *volatile last_words;
};

// Stays where it is, and goes with the process.
void events_init(struct events *events);

// Waits until `is_so` says yes, `ms` are over or a signal ends the shell; true when it is so. It is
// asked whenever something has happened, and some times a second.
bool events_until(struct events *events, bool (*is_so)(void *data), void *data, uint64_t ms);

// Waits until standard input can be read; false when a signal came first.
bool events_input(struct events *events);

#endif
