// SPDX-License-Identifier: Apache-2.0
// Steady reads and writes of a bucket of its own, and what becomes of them.
#ifndef CLIENT_DEMO_LOAD_H
#define CLIENT_DEMO_LOAD_H

#include "client/quorate.h"
#include "client/shell/console.h"

struct load_tally {
    uint32_t reads, writes; // answered
    uint32_t failed;
    uint64_t slowest_us;
    char why[160]; // of the last that failed
};

struct load {
    struct console *console;       // where lines are shown
    struct quorate_client *client; // NULL: off
    uv_timer_t timer;
    uint32_t ticks;
    bool is_skewed; // adds many reads of a few keys
    struct load_tally second, all;
    int shown; // how the last line said it went
};

// `load` is zeroed. Endpoints as of quorate_attach. Says how it goes after a second, and then
// whenever that changes.
void load_on(struct load *load, struct console *console, const char *endpoints);

// Ends it, and says what it came to.
void load_off(struct load *load);

#endif
