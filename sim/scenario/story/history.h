// SPDX-License-Identifier: Apache-2.0
// The acknowledged writes of a recorded run, and how each reply relates to them. The explorer uses
// this to explain stale reads and replaced values. Everything follows from the dots and causal
// contexts in the replies, so it shows only what the clients themselves could find out.
#ifndef SIM_SCENARIO_STORY_HISTORY_H
#define SIM_SCENARIO_STORY_HISTORY_H

#include "base/buffer.h"
#include "node/data/clock.h"

// A successful request.
struct history_entry {
    uint64_t ticket;
    uint32_t key; // an index
    uint64_t began_us, ended_us;
    uint32_t replicas; // that answered or acknowledged
    bool is_strict;
    struct dot dot;       // of a write
    bool has_value;       // it is a put
    uint64_t replaced_us; // when a write that covers it was acknowledged; 0: none was
};

// A zeroed history is empty.
struct history {
    struct buffer writes; // struct history_entry
};

// Adds the write, and appends two JSON members with the tickets of the puts that were current:
// "replaced" has those that its context covers, and "concurrent" the others.
void history_write(struct history *history, const struct history_entry *write,
                   const struct clock *context, struct buffer *out);

// If the read's context lacks a write that was current when it began, appends the JSON members
// "missed", the ticket of the newest such write, and "cause". That is "small" if the two quorums
// need not overlap among `n` replicas, else "sloppy" if either may count fallback nodes, else
// "lost".
void history_read(const struct history *history, const struct history_entry *read,
                  const struct clock *context, uint32_t n, struct buffer *out);

#endif
