// SPDX-License-Identifier: Apache-2.0
// The shell's event loop. Every wait for input or for a command runs it, so that the demo's network
// keeps working meanwhile.
#ifndef CLIENT_SHELL_EVENTS_H
#define CLIENT_SHELL_EVENTS_H

#include <stdbool.h>
#include <uv.h>

enum { EVENTS_SIGNALS = 5 };

struct events {
    uv_loop_t loop;
    uv_signal_t signals[EVENTS_SIGNALS];
    uv_timer_t timer;
    uv_poll_t input;
    bool input_always; // a file, which has no need to be waited for
    bool readable;
    bool interrupted; // Ctrl-C; whoever minds sets it back
    int ending;       // the signal that asks the shell to end; 0: none
};

// Stays where it is, and goes with the process.
void events_init(struct events *events);

// Waits until `is_so` says yes, `ms` are over or a signal ends the shell; true when it is so. It is
// asked whenever something has happened, and some times a second.
bool events_until(struct events *events, bool (*is_so)(void *data), void *data, uint64_t ms);

// Waits until standard input can be read; false when a signal came first.
bool events_input(struct events *events);

#endif
