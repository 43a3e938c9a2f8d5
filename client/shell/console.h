// SPDX-License-Identifier: Apache-2.0
// Lines that somebody types, or that come from a file or a pipe. On a terminal they can be edited,
// and the arrow keys bring back earlier ones, when libedit was there as this was built.
#ifndef CLIENT_SHELL_CONSOLE_H
#define CLIENT_SHELL_CONSOLE_H

#include "base/lines.h"
#include "client/shell/events.h"

enum { CONSOLE_HISTORY = 1000 }; // lines

struct console {
    struct events *events;
    bool terminal;         // somebody sits there
    const char *prompt;    // shown now; NULL: no line is being typed
    struct lines input;    // unless libedit reads it
    struct buffer bytes;   // the last line
    struct buffer failure; // why the input has ended early; empty: it has not
    // For Tab: appends what continues the text before the cursor. Returns whether it has printed.
    // If it is NULL, Tab inserts a tab.
    bool (*complete)(void *data, const char *typed, struct buffer *out);
    void *data;
};

void console_init(struct console *console, struct events *events);
void console_done(struct console *console);

// The next line without its end, until the next call; empty after Ctrl-C. NULL: there is none, or a
// signal ends the shell.
const char *console_next(struct console *console, const char *prompt);

// Adds a line to those that the arrow keys bring back. Only for a terminal.
void console_remember(const char *line);

// Shows a line also while another one is being typed.
void console_show(struct console *console, const char *text);

#endif
