// SPDX-License-Identifier: Apache-2.0
// Rule 1 of docs/internals/abandoned-writes.md: a delayed write does not start if its client has
// given up.
#ifndef NODE_IO_FRONTEND_DELAYED_H
#define NODE_IO_FRONTEND_DELAYED_H

#include <stdbool.h>
#include <stdint.h>

enum {
    DELAYED_MS = 250,  // a write that is sent just before a close gets this long to start
    BATCH_END_MS = 20, // a batch ends sooner than this after its last byte
    TIMEOUT_MS_MIN = DELAYED_MS - BATCH_END_MS // allows for the ticks of the kernel's clock
};

enum delay { DELAY_INPUT, DELAY_LOGIN, DELAY_HOLD };

// A write whose client has ended, which means that it has closed or half-closed its connection.
struct delayed_write {
    enum delay delay;       // what it has waited for; DELAY_INPUT: only to be taken
    uint64_t waited_ms;     // since its arrival
    uint64_t silent_ms;     // from the client's last byte to the end
    uint64_t unanswered_ms; // from its arrival, or the pipeline's last advance, to the end
    uint64_t age_ms;        // of the connection at the end
    bool has_advanced;      // the pipeline has, since the write arrived
    bool has_stalled;       // the process has, since the write arrived
    bool is_stuck;          // the client ended while a stall or fault held up its pipeline
    bool ended_in_hold;     // it ended during a hold of the key that was older than the write
    bool is_tls;
    bool is_shared; // other processes serve the same port
    bool is_redis;
};

// A suspect write runs unless it has been overtaken (confirm.c).
enum delayed_verdict { DELAYED_RUNS, DELAYED_IS_SUSPECT, DELAYED_IS_REFUSED };

enum delayed_verdict delayed_judge(const struct delayed_write *write);

#endif
