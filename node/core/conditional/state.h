// SPDX-License-Identifier: Apache-2.0
// The private state of conditional writes.
#ifndef NODE_CORE_CONDITIONAL_STATE_H
#define NODE_CORE_CONDITIONAL_STATE_H

#include "node/core/runtime/machine.h"

enum { RECALLS = 1024 };

// See recall.h.
struct recall {
    uint64_t low, high; // of the key
    struct term term;
    uint64_t task;
    uint64_t lock;  // of that task, once it has ended; 0: nothing is remembered
    struct dot dot; // counter 0: the key has no version
};

enum { VERIFIED_SLOTS = 4096 };

// See premise.c.
struct verified {
    uint64_t id;
    uint64_t epoch;
};

struct conditional_state {
    uint64_t premise_epoch;
    struct verified verified[VERIFIED_SLOTS]; // by ID; a collision costs another check

    struct table terms;        // shard -> struct leading: those that this node leads (term.c)
    struct table lines;        // key -> struct wait_queue of tasks; never empty
    uint64_t term_number;      // the highest that was seen or chosen
    uint64_t leftover_due_us;  // when it is looked for what leaders left open
    bool terms_changed;        // in this step: tasks may go on, or begin anew
    struct buffer turns;       // ids of those whose turn has come in this step
    struct buffer provisional; // for node_take_provisional
    // By the key's line. A collision costs a read round.
    struct recall recalls[RECALLS];
};

#endif
